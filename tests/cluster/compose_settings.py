"""The settings that docker-compose.yml gives every member."""
import re
from pathlib import Path


def compose_flags() -> list[str]:
    """Returns them as flags, except those that name the cluster and its hosts."""
    text = (Path(__file__).resolve().parents[2] / "docker-compose.yml").read_text()
    shared = text.split("\nx-environment:")[1].split("\n\n")[0]
    return [f"--{name.lower().replace('_', '-')}={value}" for name, value in re.findall(r'ETCD_(\w+): "?([^\s"]+)', shared)
            if not name.startswith("INITIAL_CLUSTER")]
