# A three-member cluster on one machine, with one volume per member:
#   docker-compose up -d --build       # or: docker compose up -d --build
#   docker-compose exec conclave1 conclavectl doctor
# The web console is at http://localhost:8080 (override with CONCLAVE_CONSOLE_PORT).
# The discovery gateway is at http://localhost:8500, with DNS on port 8600 (CONCLAVE_GATEWAY_PORT, CONCLAVE_DNS_PORT).
# Members may start in any order, and the cluster tolerates the failure of one.
# Client ports are published on 127.0.0.1 only: 2379, 2381 and 2383 (override with CONCLAVE_PORT_1 to _3).
# Containers on this network use the advertised URLs, such as http://conclave1:2379. Peer traffic uses port 2380.
# The Dockerfile defines the health check. A daily backup goes to the volume `backups`, or to CONCLAVE_BACKUP_LOCATION.
# `down` keeps the data; `down --volumes` deletes it, and the backups in that volume too. See docs/operate/compose.md.
x-member: &member
  image: ${CONCLAVE_IMAGE:-conclave}
  restart: unless-stopped
  entrypoint: [conclave-compose-member]

x-environment: &environment
  ETCD_INITIAL_CLUSTER: &peers conclave1=http://conclave1:2380,conclave2=http://conclave2:2380,conclave3=http://conclave3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: &token ${CONCLAVE_CLUSTER_TOKEN:-conclave-compose}
  BOOTSTRAP_RECORDS: /var/lib/conclave-bootstrap
  ETCD_METRICS: extensive  # request latency for the console's chart

# The backup location, for the services "backup" and "recover".
x-location: &location
  CONCLAVE_BACKUP_LOCATION: ${CONCLAVE_BACKUP_LOCATION:-/var/backups/conclave}
  CONCLAVE_BACKUP_S3_ADDRESSING:
  AWS_ENDPOINT_URL:
  AWS_ENDPOINT_URL_S3:
  AWS_REGION:
  AWS_ACCESS_KEY_ID:
  AWS_SECRET_ACCESS_KEY:
  AWS_SESSION_TOKEN:
  AWS_CA_BUNDLE: ${CONCLAVE_BACKUP_CA_FILE:-}

services:
  conclave1:
    <<: *member
    build: .  # Only this service builds: concurrent builds of the same image conflict.
    hostname: conclave1
    environment:
      <<: *environment
      ETCD_NAME: conclave1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://conclave1:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://conclave1:2379
    volumes: ["data1:/var/lib/conclave", "bootstrap:/var/lib/conclave-bootstrap"]
    ports: ["127.0.0.1:${CONCLAVE_PORT_1:-2379}:2379"]

  conclave2:
    <<: *member
    hostname: conclave2
    environment:
      <<: *environment
      ETCD_NAME: conclave2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://conclave2:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://conclave2:2379
    volumes: ["data2:/var/lib/conclave", "bootstrap:/var/lib/conclave-bootstrap"]
    ports: ["127.0.0.1:${CONCLAVE_PORT_2:-2381}:2379"]

  conclave3:
    <<: *member
    hostname: conclave3
    environment:
      <<: *environment
      ETCD_NAME: conclave3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://conclave3:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://conclave3:2379
    volumes: ["data3:/var/lib/conclave", "bootstrap:/var/lib/conclave-bootstrap"]
    ports: ["127.0.0.1:${CONCLAVE_PORT_3:-2383}:2379"]

  console:
    <<: *member
    depends_on: [conclave1]  # which builds the image
    entrypoint: [conclavectl, console, "--listen=0.0.0.0:8080"]
    environment:
      CONCLAVE_ENDPOINTS: http://conclave1:2379,http://conclave2:2379,http://conclave3:2379
    healthcheck:
      test: [CMD, conclave-healthcheck, "8080", /assets/icon.svg]
    ports: ["127.0.0.1:${CONCLAVE_CONSOLE_PORT:-8080}:8080"]

  gateway:
    <<: *member
    depends_on: [conclave1]
    entrypoint:
      - conclavectl
      - gateway
      - --listen=0.0.0.0:8500
      - --dns-listen=0.0.0.0:8600
      - --allow-host=gateway
      - --check-networks=${CONCLAVE_CHECK_NETWORKS:-}
      - --kv-prefix=config/
    environment:
      CONCLAVE_ENDPOINTS: http://conclave1:2379,http://conclave2:2379,http://conclave3:2379
    healthcheck:
      test: [CMD, conclave-healthcheck, "8500", /readyz]
    ports:
      - 127.0.0.1:${CONCLAVE_GATEWAY_PORT:-8500}:8500
      - 127.0.0.1:${CONCLAVE_DNS_PORT:-8600}:8600/tcp
      - 127.0.0.1:${CONCLAVE_DNS_PORT:-8600}:8600/udp

  backup:
    <<: *member
    user: "2382:0"  # the same in both Compose files; group 0 may write to the volume
    depends_on: [conclave1]
    entrypoint: [conclavectl, backup, run]
    environment:
      <<: *location
      CONCLAVE_BACKUP_EVERY: ${CONCLAVE_BACKUP_EVERY:-24h}
      CONCLAVE_BACKUP_KEEP_LAST: ${CONCLAVE_BACKUP_KEEP_LAST-14}
      CONCLAVE_BACKUP_KEEP_FOR:
      CONCLAVE_BACKUP_RECIPIENT:
      CONCLAVE_BACKUP_PLAINTEXT:
      CONCLAVE_BACKUP_ORIGIN:
      CONCLAVE_BACKUP_S3_SSE:
      CONCLAVE_BACKUP_S3_SSE_KMS_KEY:
      CONCLAVE_ENDPOINTS: http://conclave1:2379,http://conclave2:2379,http://conclave3:2379
      ETCDCTL_USER: ${CONCLAVE_BACKUP_USER:-}
    healthcheck: {disable: true}
    volumes:
      - &backups ${CONCLAVE_BACKUP_VOLUME:-backups}:/var/backups/conclave
      - &backup-ca ${CONCLAVE_BACKUP_CA_FILE:-/dev/null}:${CONCLAVE_BACKUP_CA_FILE:-/mnt/no-ca}:ro

  # Runs only on request, as in `docker-compose run --rm recover list`.
  recover:
    image: ${CONCLAVE_IMAGE:-conclave}
    profiles: [recover]
    user: root  # The backups and the data have different owners.
    init: true
    entrypoint: [conclave-compose-recover]
    working_dir: /members
    environment:
      <<: *location
      ETCD_INITIAL_CLUSTER: *peers
      ETCD_INITIAL_CLUSTER_TOKEN: *token
      CONCLAVE_RESTORE_BUMP:
    healthcheck: {disable: true}
    volumes:
      - *backups
      - *backup-ca
      - data1:/members/conclave1
      - data2:/members/conclave2
      - data3:/members/conclave3

secrets:
  prometheus-config:  # for docker-compose.monitoring.yml
    file: ./docker/monitoring/prometheus.yml

volumes:
  backups:
  bootstrap:
  data1:
  data2:
  data3:
