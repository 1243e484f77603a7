# A three-member cluster with mutual TLS on all ports and authentication enabled:
#   docker-compose -f docker-compose.secure.yml up -d --build
#   docker-compose -f docker-compose.secure.yml run --rm -T setup credentials root | tar -x -C DIRECTORY
# The web console is at https://localhost:8080. Log in as root, with root.password from that directory.
# The discovery gateway is at https://localhost:8500. It refuses DNS queries unless CONCLAVE_ANONYMOUS_DNS=true.
# The first start generates the CAs, the certificates and root's password in the volume `secrets`.
# The service `renew` keeps the certificates valid.
# `down` keeps the data and the secrets; `down --volumes` deletes both, and the backups in the volume `secure-backups` too.
# Ports and variables are those of docker-compose.yml. See docs/operate/compose.md.
x-member: &member
  image: ${CONCLAVE_IMAGE:-conclave}
  restart: unless-stopped
  entrypoint: [conclave-compose-member]
  depends_on:
    setup: {condition: service_completed_successfully}
  healthcheck:
    test: [CMD, conclave-healthcheck, "2381"]

x-environment: &environment
  ETCD_INITIAL_CLUSTER: &peers conclave1=https://conclave1:2380,conclave2=https://conclave2:2380,conclave3=https://conclave3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: &token ${CONCLAVE_CLUSTER_TOKEN:-conclave-compose}
  BOOTSTRAP_RECORDS: /var/lib/conclave-bootstrap
  ETCD_REQUIRE_AUTH: "true"
  ETCD_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
  ETCD_LISTEN_METRICS_URLS: http://127.0.0.1:2381  # for the health check
  ETCD_CERT_FILE: /etc/conclave/member/server.crt
  ETCD_KEY_FILE: /etc/conclave/member/server.key
  ETCD_TRUSTED_CA_FILE: /etc/conclave/member/ca.crt
  ETCD_CLIENT_CERT_AUTH: "true"
  ETCD_PEER_CERT_FILE: /etc/conclave/member/peer.crt
  ETCD_PEER_KEY_FILE: /etc/conclave/member/peer.key
  ETCD_PEER_TRUSTED_CA_FILE: /etc/conclave/member/peer-ca.crt
  ETCD_PEER_CLIENT_CERT_AUTH: "true"

# These run as root, so that the members cannot read the CA keys or root's credentials.
x-job: &job
  image: ${CONCLAVE_IMAGE:-conclave}
  user: root
  entrypoint: [conclave-secure-setup]
  healthcheck: {disable: true}
  volumes: ["secrets:/etc/conclave", "prometheus-tls:/etc/conclave-prometheus"]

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
  setup:
    <<: *job
    build: .  # Only this service builds: concurrent builds of the same image conflict.
    command: [certificates]

  renew:
    <<: *job
    command: [renew]
    restart: unless-stopped
    init: true
    network_mode: none
    depends_on:
      setup: {condition: service_completed_successfully}

  enable-auth:
    <<: *job
    command: [enable-auth]
    environment:
      CONCLAVE_CHECK_NETWORKS: ${CONCLAVE_CHECK_NETWORKS:-}
    depends_on: [conclave1, conclave2, conclave3]

  conclave1:
    <<: *member
    hostname: conclave1
    environment:
      <<: *environment
      ETCD_NAME: conclave1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://conclave1:2380
      ETCD_ADVERTISE_CLIENT_URLS: https://conclave1:2379
    volumes: ["secure-data1:/var/lib/conclave", "secure-bootstrap:/var/lib/conclave-bootstrap", "secrets:/etc/conclave:ro"]
    ports: ["127.0.0.1:${CONCLAVE_PORT_1:-2379}:2379"]

  conclave2:
    <<: *member
    hostname: conclave2
    environment:
      <<: *environment
      ETCD_NAME: conclave2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://conclave2:2380
      ETCD_ADVERTISE_CLIENT_URLS: https://conclave2:2379
    volumes: ["secure-data2:/var/lib/conclave", "secure-bootstrap:/var/lib/conclave-bootstrap", "secrets:/etc/conclave:ro"]
    ports: ["127.0.0.1:${CONCLAVE_PORT_2:-2381}:2379"]

  conclave3:
    <<: *member
    hostname: conclave3
    environment:
      <<: *environment
      ETCD_NAME: conclave3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://conclave3:2380
      ETCD_ADVERTISE_CLIENT_URLS: https://conclave3:2379
    volumes: ["secure-data3:/var/lib/conclave", "secure-bootstrap:/var/lib/conclave-bootstrap", "secrets:/etc/conclave:ro"]
    ports: ["127.0.0.1:${CONCLAVE_PORT_3:-2383}:2379"]

  console:
    <<: *member
    user: "2380:2380"  # not the members' user, so that neither can read the other's keys
    depends_on:
      enable-auth: {condition: service_completed_successfully}  # Until then, it would require no login.
    entrypoint:
      - conclavectl
      - console
      - --listen=0.0.0.0:8080
      - --tls-cert=/etc/conclave/console/server.crt
      - --tls-key=/etc/conclave/console/server.key
      - --cacert=/etc/conclave/console/ca.crt
      - --cert=/etc/conclave/console/client.crt
      - --key=/etc/conclave/console/client.key
    environment:
      CONCLAVE_ENDPOINTS: https://conclave1:2379,https://conclave2:2379,https://conclave3:2379
    healthcheck:
      test: openssl s_client -brief -connect 127.0.0.1:8080 -CAfile /etc/conclave/console/ca.crt -verify_return_error </dev/null
    volumes: ["secrets:/etc/conclave:ro"]
    ports: ["127.0.0.1:${CONCLAVE_CONSOLE_PORT:-8080}:8080"]

  gateway:
    <<: *member
    user: "2381:2381"
    depends_on:
      enable-auth: {condition: service_completed_successfully}  # which also creates its Conclave user
    entrypoint:
      - conclavectl
      - gateway
      - --listen=0.0.0.0:8500
      - --dns-listen=0.0.0.0:8600
      - --allow-host=gateway
      - --check-networks=${CONCLAVE_CHECK_NETWORKS:-}
      - --kv-prefix=config/
      - --anonymous-dns=${CONCLAVE_ANONYMOUS_DNS:-false}
      - --tls-cert=/etc/conclave/gateway/server.crt
      - --tls-key=/etc/conclave/gateway/server.key
      - --cacert=/etc/conclave/gateway/ca.crt
      - --cert=/etc/conclave/gateway/client.crt
      - --key=/etc/conclave/gateway/client.key
    environment:
      CONCLAVE_ENDPOINTS: https://conclave1:2379,https://conclave2:2379,https://conclave3:2379
    healthcheck:
      test: >-
        printf 'GET /readyz HTTP/1.0\r\nHost: localhost\r\n\r\n' |
        openssl s_client -quiet -connect 127.0.0.1:8500 -CAfile /etc/conclave/gateway/ca.crt -verify_return_error |
        grep '^HTTP/1.. 200 '
    volumes: ["secrets:/etc/conclave:ro"]
    ports:
      - 127.0.0.1:${CONCLAVE_GATEWAY_PORT:-8500}:8500
      - 127.0.0.1:${CONCLAVE_DNS_PORT:-8600}:8600/tcp
      - 127.0.0.1:${CONCLAVE_DNS_PORT:-8600}:8600/udp

  backup:
    <<: *member
    user: "2382:0"  # the same in both Compose files; group 0 may write to the volume
    depends_on:
      enable-auth: {condition: service_completed_successfully}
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
      CONCLAVE_ENDPOINTS: https://conclave1:2379,https://conclave2:2379,https://conclave3:2379
      CONCLAVE_CA_FILE: /etc/conclave/backup/ca.crt
      CONCLAVE_SDK_CERT_FILE: /etc/conclave/backup/client.crt
      CONCLAVE_SDK_KEY_FILE: /etc/conclave/backup/client.key
    healthcheck: {disable: true}
    volumes:
      - &backups ${CONCLAVE_BACKUP_VOLUME:-secure-backups}:/var/backups/conclave
      - &backup-ca ${CONCLAVE_BACKUP_CA_FILE:-/dev/null}:${CONCLAVE_BACKUP_CA_FILE:-/mnt/no-ca}:ro
      - secrets:/etc/conclave:ro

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
      - secure-data1:/members/conclave1
      - secure-data2:/members/conclave2
      - secure-data3:/members/conclave3

secrets:
  prometheus-config:  # for docker-compose.monitoring.yml
    file: ./docker/monitoring/prometheus.secure.yml

volumes:
  secure-backups:
  secure-bootstrap:
  prometheus-tls:
  secrets:
  secure-data1:
  secure-data2:
  secure-data3:
