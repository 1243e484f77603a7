# Scrapes the three members and the gateway of docker-compose.secure.yml. The jobs are those of prometheus.yml.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: conclave
    scheme: https
    tls_config:
      ca_file: /etc/conclave-prometheus/ca.crt
      cert_file: /etc/conclave-prometheus/client.crt
      key_file: /etc/conclave-prometheus/client.key
    static_configs:
      - targets: ["conclave1:2379", "conclave2:2379", "conclave3:2379"]

  - job_name: gateway
    scheme: https
    tls_config:
      ca_file: /etc/conclave-prometheus/ca.crt
    static_configs:
      - targets: ["gateway:8500"]
