# Scrapes the nodes of a deployment, and loads its alerts. Put your own addresses in (the http ports of node.yaml).
#
# The scraper must set the label `region`: rules and dashboard tell regions apart by it, and deployments by `job`.
global:  # with the default of a minute each, alerts come two minutes later
  scrape_interval: 10s
  evaluation_interval: 10s
scrape_configs:
  - job_name: watershed
    # With TLS (docs/operations/security.md). The targets' names must be among the --host names of their certificates.
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/watershed/ca.crt}
    # authorization: {credentials_file: /etc/prometheus/watershed/token}
    static_configs:
      - targets: ["us-east-1:7402", "us-east-2:7402", "us-east-3:7402"]
        labels: {region: us-east}
      - targets: ["eu-west-1:7402", "eu-west-2:7402", "eu-west-3:7402"]
        labels: {region: eu-west}
  # Mirrors (the http port of mirror.yaml). Leave this out if you run none. TLS is as above.
  - job_name: watershed-mirrors
    static_configs:
      - targets: ["us-east-mirror:7404"]
        labels: {region: us-east}
rule_files: [alerts.yaml]
