# Adds Prometheus and Grafana to the cluster of docker-compose.yml or docker-compose.secure.yml:
#   docker-compose -f docker-compose.yml -f docker-compose.monitoring.yml up -d --build
# The dashboard is at http://localhost:3000, and the alerts are at http://localhost:9090/alerts (override the ports with
# CONCLAVE_GRAFANA_PORT and CONCLAVE_PROMETHEUS_PORT). Neither has a login, so both are published on 127.0.0.1 only.
# See docs/operate/monitoring.md.
services:
  prometheus:
    image: prom/prometheus:v2.53.4
    restart: unless-stopped
    depends_on: [conclave1]  # which starts after the certificates exist
    secrets:  # Each cluster's file selects its scrape configuration. Compose 1 has no `configs`.
      - {source: prometheus-config, target: /etc/prometheus/prometheus.yml}
    volumes:
      - prometheus-tls:/etc/conclave-prometheus:ro  # filled only by the secure cluster
      - ./docker/monitoring/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:${CONCLAVE_PROMETHEUS_PORT:-9090}:9090"]

  grafana:
    image: grafana/grafana:11.6.0
    restart: unless-stopped
    depends_on: [prometheus]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/conclave.json
    volumes:
      - ./docker/monitoring/grafana/datasources.yml:/etc/grafana/provisioning/datasources/conclave.yml:ro
      - ./docker/monitoring/grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/conclave.yml:ro
      - ./docker/monitoring/grafana/conclave.json:/etc/grafana/dashboards/conclave.json:ro
    ports: ["127.0.0.1:${CONCLAVE_GRAFANA_PORT:-3000}:3000"]

volumes:
  prometheus:
  prometheus-tls:
