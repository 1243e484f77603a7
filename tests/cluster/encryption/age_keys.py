"""Makes keys and encrypted values with the program age, and searches for leaked plain text."""
import base64
import subprocess
from pathlib import Path


class AgeKey:
    """A new identity file."""

    def __init__(self, path: Path) -> None:
        self.path = path
        subprocess.run(["age-keygen", "-o", path], check=True, capture_output=True)
        self.recipient = subprocess.check_output(["age-keygen", "-y", path], text=True).strip()

    def encrypt(self, text: str) -> bytes:
        return subprocess.check_output(["age", "-r", self.recipient], input=text.encode())


def reveals(data: str | bytes, secret: str) -> bool:
    """Whether the data has the secret as it is, or inside base64 text at any of the three alignments."""
    plain = secret.encode()
    forms = [plain]
    for skipped in range(3):
        groups = plain[skipped:]
        forms.append(base64.b64encode(groups[:len(groups) // 3 * 3]))
    return any(form in (data.encode(errors="surrogateescape") if isinstance(data, str) else data) for form in forms)
