// The JSON routes of console/backend. They are private to the console and may change in any release.
// GET routes take query parameters, POST routes a JSON body. Times are milliseconds since the Unix epoch.

/** The bytes of a key, percent-encoded like a URL component. It is placed in a query string as it is. */
export type EncodedKey = string;
export type Base64 = string;
/** The bytes of a value: a string if they are UTF-8. */
export type Content = string | { base64: Base64; encrypted?: boolean };

/**
 * The body of every failed request. 400: bad input. 401: a login is needed. 403: permission denied, read-only console or
 * foreign origin. 404: not found. 409: changed concurrently. 429: too many sessions. 503: the cluster is unreachable.
 * 504: the write may or may not have happened.
 */
export interface ApiFailure {
  error: string;
}

export interface Session {
  user: string | null;
  login_required: boolean;
  read_only: boolean;
  version: string;
}

export interface Member {
  id: string; // hexadecimal
  name: string;
  endpoint: string;
  role: "leader" | "follower" | "learner" | "unreachable";
  error: string;
  status: {
    version: string;
    term: number;
    revision: number;
    lag: number; // entries that are committed but not yet applied on this member
    size_bytes: number;
    in_use_bytes: number;
    quota_bytes: number; // 0: unknown
    alarms: string[];
  } | null;
}

export interface ClientLoad {
  user: string;
  address: string;
  members: string[];
  calls_per_second: number;
  bytes_per_second: number;
  written_bytes: number;
  connections: number;
  streams: number;
  watches: number;
  key: Base64; // an example
}

export interface Finding {
  check: string;
  severity: "ok" | "unknown" | "warning" | "critical";
  message: string;
  advice: string;
}

/** Columns of equal length, one row every two seconds for up to ten minutes. Null: no measurement. */
export interface Traffic {
  time_ms: number[];
  requests_per_second: (number | null)[];
  p50_ms: (number | null)[];
  p99_ms: (number | null)[];
  // "requests": all client requests, with --metrics=extensive. "probes": the console's own health checks.
  latency_source: "requests" | "probes";
}

export type Health = "passing" | "warning" | "critical";

export interface Service {
  name: string;
  instances: number;
  passing: number;
  warning: number;
  critical: number;
  draining: number;
  unreadable: number;
  versions: string[];
  zones: string[];
}

export interface Instance {
  id: string;
  address: string;
  health: Health;
  reason: string;
  draining: boolean;
  weight: number;
  version: string;
  zone: string;
  started_ms: number; // 0: unknown
  metadata: Record<string, string>;
  tags: string[];
}

export interface Unreadable {
  count: number;
  first: { key: EncodedKey; cause: string }[]; // at most 100
}

export interface Overridden {
  warning?: string; // the change does not reach all callers
  restart_warning?: string; // the instance has a generated ID
}

export interface Orphaned {
  count: number;
  first: { service: string; id: string; value: string }[]; // at most 100, each with the start of its value
}

export interface Contender {
  key: EncodedKey;
  holds: boolean;
  shared: boolean;
  token: number;
  lease: string; // hexadecimal
  value: string; // of a candidate in an election
  host: string;
  pid: number; // 0: unknown
  requested_ms: number | null; // as the client reported it
  seen_holding_ms: number | null; // when the console first saw it hold the lock
}

export interface Lock {
  name: EncodedKey;
  kind: "mutex" | "shared mutex" | "semaphore" | "election";
  value: string; // what the leader of an election proclaimed
  contenders: Contender[]; // the first 100, in the order of arrival
  contender_count: number;
}

export interface KeyEntry {
  key: EncodedKey; // the full key, or a directory's prefix including its final "/"
  directory: boolean;
  mod_revision: number; // 0 for a directory
}

export interface KeyVersion {
  value: Base64;
  create_revision: number;
  mod_revision: number;
  version: number;
  lease: string | null;
}

export interface Release {
  number: number;
  author: string;
  time_ms: number;
  message: string;
  rollback_of: number | null;
  state: "live" | "canary" | "superseded" | "aborted";
  note: string; // why it was aborted
}

export interface ConfigValue {
  name: string;
  text: string | null; // null: not UTF-8, or encrypted
  base64?: Base64; // if `text` is null
  encrypted?: boolean;
  bytes: number;
}

export interface ConfigChange {
  name: string;
  kind: "added" | "changed" | "removed";
  before: string | null; // null: absent, not UTF-8 or encrypted
  after: string | null;
  encrypted?: boolean; // before or after the change
}

export interface ConfigProblem {
  name: string; // empty if it concerns the whole set
  line: number | null;
  message: string;
}

/** Either field may be empty. With both, the percentage applies to the instances that have the labels. */
export interface CanarySelector {
  percent: number | null;
  labels: Record<string, string>;
}

export interface ConfigInstance {
  id: string;
  labels: Record<string, string>;
  running: number | null; // null: its values match no release
  target: number | null; // the release that it should run
  state: "applied" | "pending" | "rejected" | "drifted";
  reason: string;
  canary: boolean;
}

export interface ConfigSummary {
  prefix: string;
  live: Release | null;
  canary: Release | null;
  problem: string; // why the release records cannot be read
}

export interface ConfigSchema {
  document: string; // empty: all values as one object
  text: string;
  coerce: boolean; // stored by 0.2.0
  inherits: string[]; // the lower layers that are merged before the check
}

export interface ConfigStatus {
  prefix: string;
  revision: number; // pass it as based_on
  values: ConfigValue[]; // the live keys
  live: Release | null;
  canary: { release: Release; selector: CanarySelector } | null;
  drift: ConfigChange[]; // from the live release to the live keys
  schema: ConfigSchema | null;
  instances: ConfigInstance[]; // the first 500; rejected ones come first, then pending ones
  adoption: { total: number; applied: number; pending: number; rejected: number; drifted: number };
  canary_adoption: ConfigStatus["adoption"]; // the part of `adoption` that the canary selects
}

/** The state of a prefix that a change was made from. */
export interface ConfigBase {
  prefix: string;
  based_on: number;
  key_count: number; // of the live keys at `based_on`
}

export interface ConfigEdit extends ConfigBase {
  set: Record<string, Content>;
  remove: string[];
  skip_syntax: boolean;
}

type Done = Record<string, never>;

export interface UsageSums {
  keys: number;
  live_bytes: number;
  history_versions?: number;
  history_bytes?: number;
}

export type UsageRow = UsageSums & { prefix: Base64; merged: boolean };

export interface Usage {
  revision: number;
  incomplete: string; // if not empty, why the figures are only lower bounds
  has_history: boolean; // false on etcd
  total: UsageSums;
  rows: UsageRow[]; // largest first
  omitted_rows: number;
}

export interface GetRoutes {
  "/api/session": [Done, Session];
  "/api/overview": [
    Done,
    { cluster_id: string; members: Member[]; findings: Finding[]; clients: ClientLoad[]; traffic: Traffic },
  ];
  // Needs no login. Null while a member can serve. A member whose name is unknown appears as its endpoint.
  "/api/outage": [
    Done,
    { outage: { down: string[]; leaderless: string[]; stalled: string[]; unchecked: number } | null },
  ];
  "/api/services": [
    Done,
    { services: Service[]; prefix: string; stray_keys: Unreadable; orphaned_overrides: Orphaned },
  ];
  // `filter` is a case-insensitive substring of the ID, address, health, version, zone, tags or metadata.
  // Pages have 100 rows.
  "/api/service": [
    { name: string; filter?: string; offset?: number },
    {
      summary: Service;
      matching: number;
      instances: Instance[];
      prefix: string;
      unreadable: Unreadable;
      orphaned_overrides: Orphaned;
    },
  ];
  // Without `prefix`, searches the console's --lock-prefix values. An empty prefix searches all keys. At most 200 locks.
  "/api/locks": [
    { prefix?: EncodedKey },
    { searched: EncodedKey[]; denied: EncodedKey[]; total: number; locks: Lock[] },
  ];
  // Up to 100 entries. `next` is the `from` of the next page; a page that has one can be shorter. `flat` omits directories.
  "/api/keys": [
    { prefix: EncodedKey; from?: EncodedKey; flat?: 1 },
    { count: number; entries: KeyEntry[]; next: EncodedKey | null },
  ];
  "/api/key": [{ key: EncodedKey }, { current: KeyVersion | null }];
  // The newest versions before revision `before`, newest first. `end` is why the list stops.
  "/api/key/history": [
    { key: EncodedKey; before?: number },
    { versions: KeyVersion[]; end: "created" | "compacted" | "more" },
  ];
  // Up to 50 leases, by ID. `remaining` and `ttl` are in seconds.
  "/api/leases": [{ offset?: number }, { total: number; leases: { id: string; remaining: number; ttl: number }[] }];
  "/api/lease": [{ id: string }, { remaining: number; ttl: number; key_count: number; keys: EncodedKey[] }];
  "/api/configs": [Done, { configs: ConfigSummary[] }];
  // Also succeeds for a prefix without keys or releases.
  "/api/config": [{ prefix: string }, ConfigStatus];
  "/api/config/history": [{ prefix: string }, { releases: Release[] }]; // newest first
  // `changes`: from the release before it, unless that is gone. `overwritten`: the direct writes that it replaced.
  "/api/config/release": [
    { prefix: string; number: number },
    { release: Release; values: ConfigValue[]; changes: ConfigChange[] | null; overwritten: ConfigValue[] },
  ];
}

/** Without `created`, the release existed already. */
interface Released {
  number: number;
  created: boolean;
}

export interface PostRoutes {
  "/api/login": [{ user: string; password: string }, Session];
  "/api/logout": [Done, Done];
  "/api/instance/drain": [{ service: string; id: string; draining: boolean }, Overridden];
  "/api/instance/reset": [{ service: string; id: string }, Overridden];
  "/api/instance/weight": [{ service: string; id: string; weight: number | null }, Overridden]; // null: as registered
  "/api/lock/release": [{ key: EncodedKey; token: number }, Done];
  // `mod_revision` is that of the version that was edited, or 0 to create the key. An edit keeps the key's lease.
  "/api/key/put": [{ key: EncodedKey; value: Base64; mod_revision: number }, { revision: number }];
  "/api/key/delete": [{ key: EncodedKey; mod_revision: number }, Done];
  "/api/lease/revoke": [{ id: string }, Done];
  // The checks write nothing, and also work in a read-only console.
  "/api/usage": [{ prefix: EncodedKey; depth: number }, Usage]; // 429 while another scan runs
  "/api/config/check": [
    ConfigEdit,
    { problems: ConfigProblem[]; warnings: ConfigProblem[]; changes: ConfigChange[]; overwritten: string[] },
  ];
  "/api/config/rollback/check": [
    ConfigBase & { number: number; force: boolean },
    { changes: ConfigChange[]; overwritten: string[]; warnings: ConfigProblem[]; created: boolean },
  ];
  "/api/config/publish": [ConfigEdit & { message: string; canary: CanarySelector | null }, Released];
  "/api/config/rollback": [ConfigBase & { number: number; message: string; force: boolean }, Released];
  // `base` is the schema that was edited.
  "/api/config/schema": [
    { prefix: string; base: ConfigSchema | null } & (
      | { document: string; text: string; force: boolean }
      | { remove: true }
    ),
    Done,
  ];
  "/api/config/widen": [ConfigBase & { number: number; canary: CanarySelector }, Done];
  "/api/config/promote": [{ prefix: string; number: number }, Released];
  "/api/config/abort": [{ prefix: string; number: number }, Done];
}
