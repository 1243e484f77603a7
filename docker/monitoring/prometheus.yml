# Scrapes the three members and the gateway of docker-compose.yml. See docs/operate/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  # One job per cluster. The alerts and the dashboard select jobs whose name starts with "conclave".
  - job_name: conclave
    static_configs:
      - targets: ["conclave1:2379", "conclave2:2379", "conclave3:2379"]

  - job_name: gateway
    static_configs:
      - targets: ["gateway:8500"]
