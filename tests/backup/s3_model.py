"""An S3 bucket in memory that verifies signatures. Tests give it the behavior of providers that cannot run locally."""
import hashlib
import hmac
import re
from collections.abc import Callable
from urllib.parse import parse_qsl, quote, unquote
from xml.sax.saxutils import escape

from s3_proxy import Exchange


class Bucket:
    def __init__(self) -> None:
        self.name = "backups"
        self.secrets: dict[tuple[str, str | None], str] = {("key", None): "secret"}  # by access key and session token
        self.objects: dict[str, bytes] = {}
        self.parts: dict[str, list[bytes]] = {}
        self.lag = 0  # the number of listings that omit a new object
        self.unlisted: dict[str, int] = {}
        self.policy: Callable[[Exchange], tuple[int, str] | None] = lambda _: None  # returns a refusal's status and code

    def is_signed(self, request: Exchange, path: str, query: dict[str, str], body: bytes) -> bool:
        (key, scope, names, signature), = re.findall(
            r"Credential=(.+?)/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)", request.headers["Authorization"])
        secret = self.secrets.get((key, request.headers["x-amz-security-token"]))
        required = {"host"} | {name.lower() for name in request.headers if name.lower().startswith("x-amz-")}
        canonical = "\n".join([
            request.command, quote(path), "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted(query.items())),
            *(f"{name}:{request.headers[name]}" for name in names.split(";")), "", names, hashlib.sha256(body).hexdigest()])
        text = f"AWS4-HMAC-SHA256\n{request.headers['x-amz-date']}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"
        digest = f"AWS4{secret}".encode()
        for part in (*scope.split("/"), text):
            digest = hmac.digest(digest, part.encode(), "sha256")
        return secret is not None and required <= set(names.split(";")) and digest.hex() == signature

    def serve(self, request: Exchange) -> None:
        encoded_path, _, encoded_query = request.path.partition("?")
        path, query, body = unquote(encoded_path), dict(parse_qsl(encoded_query, keep_blank_values=True)), request.read()
        content: str | bytes
        if not self.is_signed(request, path, query, body):
            status, content = 403, "SignatureDoesNotMatch"
        elif not path.startswith(f"/{self.name}/"):
            status, content = 404, "NoSuchBucket"
        else:
            status, content = self.policy(request) or self.apply(request, path.removeprefix(f"/{self.name}/"), query, body)
        if status >= 400:
            content = f"<Error><Code>{content!s}</Code><Message>Refused.</Message></Error>"
        request.respond(status, content if isinstance(content, bytes) else content.encode())

    def apply(self, request: Exchange, key: str, query: dict[str, str], body: bytes) -> tuple[int, str | bytes]:
        match request.command, sorted(query):
            case "GET", ["list-type", "prefix"]:
                return 200, self.listing(query["prefix"])
            case "GET", ["prefix", "uploads"]:
                return 200, "<ListMultipartUploadsResult/>"
            case "GET" | "HEAD", []:
                return (200, self.objects[key]) if key in self.objects else (404, "NoSuchKey")
            case "POST", ["uploads"]:
                self.parts[key] = []
                return 200, "<InitiateMultipartUploadResult><UploadId>a+b/c=</UploadId></InitiateMultipartUploadResult>"
            case "PUT", ["partNumber", "uploadId"]:
                self.parts[key].append(body)
                return 200, ""
            case "DELETE", _:
                self.objects.pop(key, None)
                return 204, ""
        if key in self.objects and request.headers["If-None-Match"]:
            return 412, "PreconditionFailed"
        self.objects[key] = b"".join(self.parts.pop(key)) if query else body
        self.unlisted[key] = self.lag
        return 200, "<CompleteMultipartUploadResult/>" if query else ""

    def listing(self, prefix: str) -> str:
        contents = "".join(f"<Contents><Key>{escape(key)}</Key><Size>{len(body)}</Size></Contents>"
                           for key, body in sorted(self.objects.items()) if key.startswith(prefix) and not self.unlisted.get(key))
        self.unlisted = {key: listings - 1 for key, listings in self.unlisted.items() if listings > 1}
        return f"<ListBucketResult>{contents}</ListBucketResult>"
