"""A server asked over gRPC, with the interface that case_runner.py has of a server asked over HTTP: the requests are the
gateway's, and so are the answers, made here of protobuf messages."""

import glob
import http.client
import json
import os
import queue
import subprocess
import tempfile
import threading

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from http_target import HttpTarget

# The gateway's paths that are no plain matter of the method's name.
METHODS = {"auth/disable": "Auth/AuthDisable", "auth/enable": "Auth/AuthEnable", "auth/role/grant": "Auth/RoleGrantPermission",
           "auth/role/revoke": "Auth/RoleRevokePermission", "auth/status": "Auth/AuthStatus",
           "auth/user/changepw": "Auth/UserChangePassword", "auth/user/grant": "Auth/UserGrantRole",
           "auth/user/revoke": "Auth/UserRevokeRole", "kv/compaction": "KV/Compact", "kv/deleterange": "KV/DeleteRange", "lease/grant": "Lease/LeaseGrant",
           "lease/keepalive": "Lease/LeaseKeepAlive", "lease/leases": "Lease/LeaseLeases",
           "lease/revoke": "Lease/LeaseRevoke", "lease/timetolive": "Lease/LeaseTimeToLive",
           "kv/lease/leases": "Lease/LeaseLeases", "kv/lease/revoke": "Lease/LeaseRevoke",
           "kv/lease/timetolive": "Lease/LeaseTimeToLive",
           "maintenance/hashkv": "Maintenance/HashKV", "maintenance/transfer-leadership": "Maintenance/MoveLeader",
           "watch": "Watch/Watch"}
RENAMED = {name.lower() for name in METHODS.values()}
STATUS = {1: 499, 2: 500, 3: 400, 4: 504, 5: 404, 6: 409, 7: 403, 8: 429, 9: 400, 10: 409, 11: 400, 12: 501, 13: 500,
          14: 503, 15: 500, 16: 401}  # of HTTP, by gRPC's code
SECONDS = 15
UNITS = {"H": 3600, "M": 60, "S": 1, "m": 1e-3, "u": 1e-6, "n": 1e-9}
OPTIONS = [("grpc.max_receive_message_length", -1), ("grpc.max_send_message_length", -1),
           ("grpc.use_local_subchannel_pool", 1)]  # a new channel does not inherit the reconnect backoff of an old one


class GatewayOnly(Exception):
    """A request that only JSON over HTTP can make."""


def seconds(text):
    """Of a header "400m"; None without one."""
    if text and not (text[:-1].isdigit() and text[-1] in UNITS):
        raise GatewayOnly("no time of gRPC: " + text)
    return int(text[:-1]) * UNITS[text[-1]] if text else None


class Method:
    def __init__(self, service, proto, pool):
        prototype = message_factory.MessageFactory(pool).GetPrototype
        self.name = "/%s/%s" % (service, proto.name)
        self.streams = proto.client_streaming, proto.server_streaming
        self.request = prototype(pool.FindMessageTypeByName(proto.input_type.lstrip(".")))
        self.response = prototype(pool.FindMessageTypeByName(proto.output_type.lstrip(".")))

    def messages(self, body):
        """The messages that a request's JSON stands for."""
        text, decoder = (body or b"").decode().strip() or ("" if self.streams[0] else "{}"), json.JSONDecoder()
        while text:
            try:
                value, end = decoder.raw_decode(text)
                yield json_format.ParseDict(value, self.request(), ignore_unknown_fields=True)
            except (ValueError, json_format.ParseError) as error:
                raise GatewayOnly("no message: %s" % str(error)[:80]) from error
            text = text[end:].lstrip()

    def call(self, channel, body, headers):
        """An iterator of answers; grpc.RpcError when it fails."""
        kind = {(False, False): channel.unary_unary, (False, True): channel.unary_stream,
                (True, True): channel.stream_stream}[self.streams]
        ask = kind(self.name, self.request.SerializeToString, self.response.FromString)
        token = headers.get("Authorization") or headers.get("Grpc-Metadata-Token")
        options = {"metadata": [("token", token.removeprefix("Bearer "))] if token else None,
                   "timeout": seconds(headers.get("Grpc-Timeout"))}
        requests = list(self.messages(body))
        if self.streams == (False, False):
            return ask.future(requests[0], **options)
        return ask(iter(requests) if self.streams[0] else requests[0], **options)


class Methods:
    """All that the .proto files of a folder have, by the gateway's paths."""

    def __init__(self, protoc, folder):
        with tempfile.NamedTemporaryFile() as described:
            files = [os.path.relpath(path, folder) for path in glob.glob(os.path.join(folder, "api/*.proto"))]
            subprocess.run([protoc, "--include_imports", "--descriptor_set_out=" + described.name, *files], cwd=folder, check=True)
            protos = descriptor_pb2.FileDescriptorSet.FromString(described.read()).file
        pool, self.by_name = descriptor_pool.DescriptorPool(), {}
        for proto in protos:
            pool.AddSerializedFile(proto.SerializeToString())
        for proto in protos:
            for service in proto.service:
                for method in service.method:
                    found = Method("%s.%s" % (proto.package, service.name), method, pool)
                    self.by_name["%s/%s" % (service.name.lower(), method.name.lower())] = found
                    self.by_name[found.name.lower()] = found

    def find(self, request):
        """Of "POST /v3/kv/put", or of "POST /etcdserverpb.KV/Put"."""
        verb, path = request.split(" ", 1)
        path = path.removeprefix("/v3/")
        name = METHODS.get(path, path).lower()
        if path not in METHODS and name in RENAMED:
            name = None
        elif name.startswith(("auth/", "cluster/")):  # auth/user/add is Auth/UserAdd
            service, *words = name.split("/")
            name = service + "/" + "".join(words)
        if verb != "POST" or name not in self.by_name:
            raise GatewayOnly("no method of gRPC: " + request)
        return self.by_name[name]


def as_json(message):
    return json_format.MessageToDict(message, preserving_proto_field_name=True)


def failure(error):
    text = error.details()
    if error.code() == grpc.StatusCode.DEADLINE_EXCEEDED:
        text = "context deadline exceeded"  # said by the client, each in its own words
    return {"code": error.code().value[0], "message": text}


class Head:
    """What case_runner.py asks of an HTTP response."""

    def __init__(self, content_type):
        self.content_type = content_type

    def getheader(self, name):
        return self.content_type if name == "Content-Type" else None


class Stream:
    """A call left open; its answers as the gateway's lines."""

    def __init__(self, target, verb, path, body, headers):
        self.path, self.items, self.head, self.ended = path, queue.Queue(), None, False
        self.method = target.methods.find("%s %s" % (verb, path))
        self.call = self.method.call(target.channel, body, headers)
        self.thread = threading.Thread(target=self.pump, daemon=True)
        self.thread.start()

    def pump(self):
        begun, streams = False, self.method.streams[1]
        try:
            for message in self.call if streams else [self.call.result()]:
                begun or self.items.put((200, None))
                begun = True
                self.items.put((None, {"result": as_json(message)} if streams else as_json(message)))
        except (grpc.RpcError, grpc.FutureCancelledError) as error:
            if not self.call.cancelled():
                begun or self.items.put((STATUS[error.code().value[0]], None))
                self.items.put((None, {"error": failure(error)} if streams else failure(error)))
        self.items.put((None, None))

    def take(self, seconds):
        """The next line, or None when none came in time or the answer is over."""
        while not self.ended:
            try:
                status, value = self.items.get(timeout=max(0.0, seconds))
            except queue.Empty:
                return None
            if status:
                self.head = status, "application/json"
            elif value is None:
                self.ended = True
            else:
                return json.dumps(value)
        return None

    def close(self):
        self.call.cancel()
        self.thread.join(2)


class GrpcTarget(HttpTarget):
    """Paths without a gRPC method, /health and /version, still use HTTP."""

    def __init__(self, port, methods):
        super().__init__(port)
        self.methods = methods
        self.channel = grpc.insecure_channel("127.0.0.1:%d" % port, options=OPTIONS)

    def open(self, method, path, body, headers):
        return Stream(self, method, path, body, headers)

    def request(self, method, path, body, headers):
        if path in ("/health", "/version"):
            return super().request(method, path, body, headers)
        stream, lines = self.open(method, path, body, headers), []
        while (line := stream.take(SECONDS)) is not None:
            lines.append(line)
        if not stream.ended:
            stream.close()
            raise http.client.HTTPException("no end of the answer in %d s" % SECONDS)
        status, content_type = stream.head or (200, None)
        return status, Head(content_type), "\n".join(lines)
