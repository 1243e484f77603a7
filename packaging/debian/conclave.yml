# Settings of conclave.service. Each key is a flag of the server; see conclave(1).
# Apply changes with: systemctl restart conclave
name: default
data-dir: /var/lib/conclave/data

# Only programs on this machine can connect. Set up TLS and authentication before you open the port to others.
listen-client-urls: http://localhost:2379
advertise-client-urls: http://localhost:2379

# Keep one hour of history, or less if it would fill the quota.
auto-compaction-mode: periodic
auto-compaction-retention: 1h

# Keep a week of verified backups. Copy them to another machine.
backup-dir: /var/backups/conclave
backup-interval: 24h
backup-keep: 7

# For a cluster, set `name`, the client URLs and these keys on every member before its first start.
#listen-peer-urls: http://10.0.0.1:2380
#initial-advertise-peer-urls: http://10.0.0.1:2380
#initial-cluster: one=http://10.0.0.1:2380,two=http://10.0.0.2:2380,three=http://10.0.0.3:2380
#initial-cluster-token: my-cluster
