"""The access rule of every method, with requests that exercise it. Every method in api/*.proto needs a row."""
import itertools
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto

from accounts import Json, add_user, call, password, prefix, span
from harness import OK, UNKNOWN_CLIENT, Outcome
from ports import reserve_port
from server import Server, b64

ALL = prefix("app/")  # what the permitted user may read and write
PART = span("app/", "app/m")  # what the partially permitted user may read and write
INSIDE, OUTSIDE = {"key": b64("app/a")}, {"key": b64("app/z")}  # of PART
NAME = b64("app")
NO_CLIENT = {"identity": {"client": b64(bytes(16)), "sequence": 1, "floor": 1}}
NUMBERS = itertools.count()


class Rule(Enum):
    OPEN = auto()
    USER = auto()  # any logged-in user
    KEYS = auto()  # permission on all keys involved
    ROOT = auto()


class World:
    """Creates, as root, the objects that a request refers to."""

    def __init__(self, server: Server) -> None:
        self.server = server

    def put(self, key: Json) -> str:
        return call(self.server, "kv/put", **key, value=b64("value"))["header"]["revision"]

    def existing(self, request: Json) -> Json:
        self.put(INSIDE)
        self.put(OUTSIDE)
        return request

    def lease(self, *keys: Json) -> str:
        lease = call(self.server, "lease/grant", TTL=3600)["ID"]
        for key in keys:
            call(self.server, "kv/put", **key, lease=lease)
        return lease

    def leased(self, request: Json) -> Json:
        self.lease(INSIDE, OUTSIDE)
        return request

    def leader_key(self) -> Json:
        lease = self.lease()
        return {"name": NAME, **OUTSIDE, "lease": lease, "rev": self.put({**OUTSIDE, "lease": lease})}

    def name(self) -> str:
        return f"name{next(NUMBERS)}"

    def account(self) -> str:
        """Returns the name of a new user and of its role."""
        name = self.name()
        add_user(self.server, name, read=ALL)
        return name

    def learner(self) -> str:
        return call(self.server, "cluster/member/add", peerURLs=peer_urls(), isLearner=True)["member"]["ID"]

    def member(self) -> str:
        return call(self.server, "maintenance/status")["leader"]

    def alarm(self, action: str) -> Json:
        request: Json = {"memberID": self.member(), "alarm": "NOSPACE"}
        if action == "DEACTIVATE":
            call(self.server, "maintenance/alarm", action="ACTIVATE", **request)
        return {"action": action, **request}


@dataclass(frozen=True)
class Row:
    method: str
    path: str | None  # on the JSON gateway; None if the method has none
    rule: Rule
    request: Callable[[World], Json] = lambda _: {}
    variant: str = ""
    allowed: Outcome = OK  # the outcome for callers that the rule admits


def peer_urls() -> list[str]:
    return [f"http://127.0.0.1:{reserve_port()}"]


def txn(variant: str, request: Callable[[World], Json]) -> Row:
    return Row("etcdserverpb.KV/Txn", "kv/txn", Rule.KEYS, lambda w: w.existing(request(w)), variant)


def lease(name: str, rule: Rule, request: Callable[[World], Json], variant: str = "") -> list[Row]:
    """These methods have two paths."""
    return [Row(f"etcdserverpb.Lease/Lease{name}", f"{service}/{name.lower()}", rule, request, f"{variant} {service}")
            for service in ("lease", "kv/lease")]


def once(variant: str, rule: Rule, request: Callable[[World], Json]) -> Row:
    """The client ID is unknown, which only callers that the rule admits find out."""
    return Row("conclavepb.Once/Write", "once/write", rule, lambda w: {**NO_CLIENT, f"request_{variant}": request(w)},
               variant, allowed=UNKNOWN_CLIENT)


def admin(name: str, path: str, request: Callable[[World], Json] = lambda _: {}) -> Row:
    return Row(f"etcdserverpb.Auth/{name}", f"auth/{path}", Rule.ROOT, request)


def maintenance(name: str) -> Row:
    return Row(f"etcdserverpb.Maintenance/{name}", f"maintenance/{name.lower()}", Rule.ROOT)


ROWS = [
    Row("etcdserverpb.KV/Range", "kv/range", Rule.KEYS, lambda w: w.existing(ALL)),
    Row("etcdserverpb.KV/Range", "kv/range", Rule.KEYS, lambda _: {**ALL, "serializable": True}, "serializable"),
    Row("etcdserverpb.KV/Range", "kv/range", Rule.KEYS, lambda _: {**ALL, "count_only": True}, "count"),
    Row("etcdserverpb.KV/RangeStream", None, Rule.KEYS, lambda w: w.existing(ALL)),
    Row("etcdserverpb.KV/Put", "kv/put", Rule.KEYS, lambda _: OUTSIDE),
    Row("etcdserverpb.KV/Put", "kv/put", Rule.KEYS, lambda w: {**INSIDE, "lease": w.lease(OUTSIDE)}, "lease"),
    Row("etcdserverpb.KV/DeleteRange", "kv/deleterange", Rule.KEYS, lambda w: w.existing(ALL)),
    txn("compare", lambda _: {"compare": [INSIDE, ALL], "success": [{"request_put": INSIDE}]}),
    txn("read-only", lambda _: {"success": [{"request_range": INSIDE}, {"request_range": ALL}]}),
    txn("serializable", lambda _: {"success": [{"request_range": {**ALL, "serializable": True}}]}),
    txn("success", lambda _: {"success": [{"request_put": INSIDE}, {"request_put": OUTSIDE}]}),
    txn("failure", lambda _: {"success": [{"request_put": INSIDE}], "failure": [{"request_delete_range": ALL}]}),
    txn("nested", lambda _: {"success": [{"request_txn": {"success": [{"request_delete_range": ALL}]}}]}),
    Row("etcdserverpb.KV/Compact", "kv/compaction", Rule.ROOT, lambda w: {"revision": w.put(INSIDE)}),
    Row("etcdserverpb.Watch/Watch", "watch", Rule.KEYS, lambda _: {"create_request": ALL}),

    Row("etcdserverpb.Lease/LeaseGrant", "lease/grant", Rule.USER, lambda _: {"TTL": 3600}),
    Row("etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive", Rule.KEYS, lambda w: {"ID": w.lease(INSIDE, OUTSIDE)}),
    *lease("Revoke", Rule.KEYS, lambda w: {"ID": w.lease(INSIDE, OUTSIDE)}),
    *lease("TimeToLive", Rule.USER, lambda w: {"ID": w.lease(INSIDE, OUTSIDE)}),
    *lease("TimeToLive", Rule.KEYS, lambda w: {"ID": w.lease(INSIDE, OUTSIDE), "keys": True}, "keys"),
    *lease("Leases", Rule.KEYS, lambda w: w.leased({})),

    Row("conclavepb.Once/Register", "once/register", Rule.USER),
    once("put", Rule.KEYS, lambda _: OUTSIDE),
    once("put", Rule.KEYS, lambda w: {**INSIDE, "lease": w.lease(OUTSIDE)}),
    once("delete_range", Rule.KEYS, lambda w: w.existing(ALL)),
    once("txn", Rule.KEYS, lambda _: {"success": [{"request_put": INSIDE}], "failure": [{"request_range": ALL}]}),
    once("lease_grant", Rule.USER, lambda _: {"TTL": 3600}),
    once("lease_revoke", Rule.KEYS, lambda w: {"ID": w.lease(INSIDE, OUTSIDE)}),
    Row("conclavepb.Once/Abandon", "once/abandon", Rule.USER, lambda _: NO_CLIENT, allowed=UNKNOWN_CLIENT),
    Row("conclavepb.Clients/List", "clients/list", Rule.ROOT),

    Row("v3lockpb.Lock/Lock", "lock/lock", Rule.KEYS, lambda w: {"name": NAME, "lease": w.lease()}),
    Row("v3lockpb.Lock/Lock", "lock/lock", Rule.KEYS, lambda _: {"name": NAME}, "no lease"),
    Row("v3lockpb.Lock/Unlock", "lock/unlock", Rule.KEYS, lambda w: w.existing(OUTSIDE)),
    Row("v3electionpb.Election/Campaign", "election/campaign", Rule.KEYS, lambda w: {"name": NAME, "lease": w.lease()}),
    Row("v3electionpb.Election/Campaign", "election/campaign", Rule.KEYS, lambda _: {"name": NAME}, "no lease"),
    Row("v3electionpb.Election/Proclaim", "election/proclaim", Rule.KEYS, lambda w: {"leader": w.leader_key()}),
    Row("v3electionpb.Election/Resign", "election/resign", Rule.KEYS, lambda w: {"leader": w.leader_key()}),
    Row("v3electionpb.Election/Leader", "election/leader", Rule.KEYS, lambda w: w.existing({"name": NAME})),
    Row("v3electionpb.Election/Observe", "election/observe", Rule.KEYS, lambda w: w.existing({"name": NAME})),

    Row("etcdserverpb.Cluster/MemberList", "cluster/member/list", Rule.USER),
    Row("etcdserverpb.Cluster/MemberAdd", "cluster/member/add", Rule.ROOT,
        lambda _: {"peerURLs": peer_urls(), "isLearner": True}),
    Row("etcdserverpb.Cluster/MemberRemove", "cluster/member/remove", Rule.ROOT, lambda w: {"ID": w.learner()}),
    Row("etcdserverpb.Cluster/MemberUpdate", "cluster/member/update", Rule.ROOT,
        lambda w: {"ID": w.learner(), "peerURLs": peer_urls()}),
    Row("etcdserverpb.Cluster/MemberPromote", "cluster/member/promote", Rule.ROOT, lambda w: {"ID": w.member()},
        allowed=(9, "etcdserver: can only promote a learner member")),

    Row("etcdserverpb.Maintenance/Status", "maintenance/status", Rule.USER),
    Row("etcdserverpb.Maintenance/Alarm", "maintenance/alarm", Rule.USER),
    Row("etcdserverpb.Maintenance/Alarm", "maintenance/alarm", Rule.ROOT, lambda w: w.alarm("ACTIVATE"), "raise"),
    Row("etcdserverpb.Maintenance/Alarm", "maintenance/alarm", Rule.ROOT, lambda w: w.alarm("DEACTIVATE"), "clear"),
    *map(maintenance, ("Defragment", "Hash", "HashKV", "Snapshot")),
    Row("etcdserverpb.Maintenance/MoveLeader", "maintenance/transfer-leadership", Rule.ROOT,
        lambda w: {"targetID": w.member()}),
    Row("etcdserverpb.Maintenance/Downgrade", "maintenance/downgrade", Rule.ROOT, lambda _: {"action": "CANCEL"},
        allowed=(9, "etcdserver: no inflight downgrade job")),

    Row("etcdserverpb.Auth/AuthStatus", "auth/status", Rule.USER),
    Row("etcdserverpb.Auth/Authenticate", "auth/authenticate", Rule.OPEN,
        lambda _: {"name": "root", "password": password("root")}),
    admin("AuthEnable", "enable"),
    admin("UserAdd", "user/add", lambda w: {"name": w.name(), "password": "secret"}),
    admin("UserGet", "user/get", lambda w: {"name": w.account()}),
    admin("UserList", "user/list"),
    admin("UserDelete", "user/delete", lambda w: {"name": w.account()}),
    admin("UserChangePassword", "user/changepw", lambda w: {"name": w.account(), "password": "secret"}),
    admin("UserGrantRole", "user/grant", lambda w: {"user": w.account(), "role": "root"}),
    admin("UserRevokeRole", "user/revoke", lambda w: dict.fromkeys(("name", "role"), w.account())),
    admin("RoleAdd", "role/add", lambda w: {"name": w.name()}),
    admin("RoleGet", "role/get", lambda w: {"role": w.account()}),
    admin("RoleList", "role/list"),
    admin("RoleDelete", "role/delete", lambda w: {"role": w.account()}),
    admin("RoleGrantPermission", "role/grant", lambda w: {"name": w.account(), "perm": PART}),
    admin("RoleRevokePermission", "role/revoke", lambda w: {"role": w.account(), **ALL}),

    Row("grpc.health.v1.Health/Check", None, Rule.OPEN),
    Row("grpc.health.v1.Health/Watch", None, Rule.OPEN),
    *(Row(f"grpc.reflection.{version}.ServerReflection/ServerReflectionInfo", None, Rule.OPEN,
          lambda _: {"list_services": "*"}) for version in ("v1", "v1alpha")),

    admin("AuthDisable", "disable"),  # last, because root's call succeeds
]
