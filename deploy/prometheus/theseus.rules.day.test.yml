# The tests of alerts that wait for a day. They evaluate less often than theseus.rules.test.yml, to finish sooner.
rule_files: [theseus.rules.yml]
evaluation_interval: 10m
tests:
  - name: a maintenance excuses only its own host, and only for a day
    interval: 1m
    input_series:
      - {series: 'theseus_host_out_since_seconds{job="theseus",instance="a",member="n2",cause="maintenance"}', values: '0x1500'}
      - {series: 'theseus_host_info{job="theseus",instance="b",member="n2"}', values: '1x9 stale'}
      - {series: 'up{job="theseus",instance="b"}', values: '1x9 0x1490'}
      - {series: 'theseus_host_info{job="theseus",instance="c",member="n3"}', values: '1x9 stale'}
      - {series: 'up{job="theseus",instance="c"}', values: '1x9 0x20 1x1470'}
    alert_rule_test:
      - eval_time: 20m
        alertname: TheseusMemberNotReady
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "c", severity: "warning"}
            exp_annotations:
              summary: "c of theseus is not ready, or cannot be scraped."
              description: "`curl -k 'https://c/readyz?verbose'` shows which condition fails. If it does not answer, check that theseusd runs; if it does, check the credentials that Prometheus uses."
      - {eval_time: 23h, alertname: TheseusMemberNotReady}
      - {eval_time: 23h, alertname: TheseusHostNotBack}
      - {eval_time: 23h, alertname: TheseusHostMaintenanceLasts}
      - eval_time: 24h30m
        alertname: TheseusHostMaintenanceLasts
        exp_alerts:
          - exp_labels: {job: "theseus", member: "n2", severity: "warning"}
            exp_annotations:
              summary: "n2 of theseus has been in maintenance for over a day."
              description: "It holds up its groups, and runs without --on or --parallel. `theseus host list` shows the owner and the reason; `theseus host maintenance exit n2` ends it."
      - eval_time: 24h30m
        alertname: TheseusMemberNotReady
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "b", severity: "warning"}
            exp_annotations:
              summary: "b of theseus is not ready, or cannot be scraped."
              description: "`curl -k 'https://b/readyz?verbose'` shows which condition fails. If it does not answer, check that theseusd runs; if it does, check the credentials that Prometheus uses."
  - name: a host that needs a reboot and a restart, and one that cannot tell
    interval: 1m
    input_series:
      - {series: 'theseus_host_reboot_needed{job="theseus",instance="a",member="n1"}', values: '0x1500'}
      - {series: 'theseus_host_reboot_needed{job="theseus",instance="b",member="n2"}', values: '1x1500'}
      - {series: 'theseus_host_restart_needed{job="theseus",instance="b",member="n2",service="kv"}', values: '1x1500'}
      - {series: 'theseus_host_stale_unit{job="theseus",instance="b",member="n2",unit="ssh.service"}', values: '1x1500'}
      - {series: 'theseus_host_stale_unit{job="theseus",instance="b",member="n2",unit="cron.service"}', values: '1x1500'}
      - {series: 'theseus_host_unknown{job="theseus",instance="b",member="n2",what="reboot"}', values: '0x1500'}
      - {series: 'theseus_host_unknown{job="theseus",instance="c",member="n3",what="reboot"}', values: '1x1500'}
    alert_rule_test:
      - {eval_time: 50m, alertname: TheseusHostUnknown}
      - eval_time: 70m
        alertname: TheseusHostUnknown
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "c", member: "n3", what: "reboot", severity: "warning"}
            exp_annotations:
              summary: "n3 of theseus cannot tell whether it needs: reboot."
              description: "The corresponding alerts cannot fire. `theseus host list` shows the reason."
      - {eval_time: 23h, alertname: TheseusHostNeedsReboot}
      - {eval_time: 23h, alertname: TheseusHostNeedsRestart}
      - {eval_time: 23h, alertname: TheseusHostStaleUnits}
      - eval_time: 24h30m
        alertname: TheseusHostStaleUnits
        exp_alerts:
          - exp_labels: {job: "theseus", member: "n2", severity: "warning"}
            exp_annotations:
              summary: "Unregistered units have run replaced code for a day on n2 of theseus."
              description: "`theseus host list` names them, and a patch or a schedule with --restart-others restarts them."
      - eval_time: 24h30m
        alertname: TheseusHostNeedsReboot
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "b", member: "n2", severity: "warning"}
            exp_annotations:
              summary: "n2 of theseus has needed a reboot for a day."
              description: "`theseus host list` shows the reason, and `theseus host reboot --if-needed` reboots it."
      - eval_time: 24h30m
        alertname: TheseusHostNeedsRestart
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "b", member: "n2", service: "kv", severity: "warning"}
            exp_annotations:
              summary: "kv has run a replaced file for a day on n2 of theseus."
              description: "`theseus service restart kv` restarts it on one host at a time."
