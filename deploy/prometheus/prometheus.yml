# Scrapes the members of a Theseus cluster; see docs/monitoring.md. Use one job per cluster, with a
# name that starts with theseus. The alert rules and the dashboard identify clusters by job.
rule_files:
  - theseus.rules.yml

scrape_configs:
  - job_name: theseus
    scheme: https
    basic_auth:
      username: prometheus
      password_file: theseus.password
    tls_config:
      ca_file: theseus-ca.pem
    static_configs:
      - targets:
          - node1.example.com:8092
          - node2.example.com:8092
          - node3.example.com:8092
