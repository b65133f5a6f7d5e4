# `promtool test rules theseus.rules.test.yml`: each alert fires when it should, and not before.
rule_files: [theseus.rules.yml]
evaluation_interval: 1m
tests:
  - name: an upgrade that waits for an operator
    interval: 1m
    input_series:
      - {series: 'theseus_upgrade_needs_operator{job="theseus",instance="n1"}', values: '0x10 1x30'}
      - {series: 'theseus_upgrade_needs_operator{job="theseus",instance="n2"}', values: '0x40'}
    alert_rule_test:
      - {eval_time: 20m, alertname: TheseusUpgradeNeedsOperator}
      - eval_time: 30m
        alertname: TheseusUpgradeNeedsOperator
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "warning"}
            exp_annotations:
              summary: "The upgrade of theseus waits for an operator."
              description: "`theseus run why` shows what it waits for, and the commands to choose from."
  - name: an upgrade that fails at one member
    interval: 1m
    input_series:
      - {series: 'theseus_upgrade_status{job="theseus",instance="n1",status="working",phase="rolling",outcome=""}', values: '1x10 stale'}
      - {series: 'theseus_upgrade_status{job="theseus",instance="n1",status="failed",phase="failed",outcome="failed"}', values: '_x10 1x30'}
      - {series: 'theseus_upgrade_member_reverted{job="theseus",instance="n1",member="n2"}', values: '0x10 1x30'}
      - {series: 'theseus_upgrade_member_reverted{job="theseus",instance="n1",member="n3"}', values: '0x40'}
      - {series: 'theseus_upgrade_rollback_requested{job="theseus",instance="n1"}', values: '0x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: TheseusUpgradeFailed}
      - eval_time: 12m
        alertname: TheseusUpgradeFailed
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "critical"}
            exp_annotations:
              summary: "The upgrade of theseus failed."
              description: "`theseus run why` shows the reason. Start it again, roll it back or unstage it: docs/recovery.md."
      - {eval_time: 9m, alertname: TheseusMemberReverted}
      - eval_time: 12m
        alertname: TheseusMemberReverted
        exp_alerts:
          - exp_labels: {job: "theseus", member: "n2", severity: "warning"}
            exp_annotations:
              summary: "n2 of theseus was reverted to its previous binary."
              description: "`theseus system upgrade why` shows the reason. The alert ends when the upgrade is unstaged."
  - name: a rollback that an operator has requested
    interval: 1m
    input_series:
      - {series: 'theseus_upgrade_status{job="theseus",instance="n1",status="failed",phase="failed",outcome="rolled-back"}', values: '1x30'}
      - {series: 'theseus_upgrade_member_reverted{job="theseus",instance="n1",member="n2"}', values: '1x30'}
      - {series: 'theseus_upgrade_rollback_requested{job="theseus",instance="n1"}', values: '1x30'}
    alert_rule_test:
      - {eval_time: 20m, alertname: TheseusUpgradeFailed}
      - {eval_time: 20m, alertname: TheseusMemberReverted}
  - name: a member whose turn takes longer than it may
    interval: 1m
    input_series:
      - {series: 'theseus_upgrade_turn_start_time_seconds{job="theseus",instance="n1",member="n2"}', values: '0x60'}
      - {series: 'theseus_upgrade_turn_limit_seconds{job="theseus",instance="n1",member="n2"}', values: '610x60'}
    alert_rule_test:
      - {eval_time: 10m, alertname: TheseusMemberTurnTooLong}
      - eval_time: 15m
        alertname: TheseusMemberTurnTooLong
        exp_alerts:
          - exp_labels: {job: "theseus", member: "n2", severity: "critical"}
            exp_annotations:
              summary: "n2 of theseus has been upgrading for longer than its deadline."
              description: "`theseus system upgrade status` shows what blocks it. Check that member's log, and whether its process is running."
  - name: a cluster without a leader, and one where a single member knows none
    interval: 1m
    input_series:
      - {series: 'theseus_raft_has_leader{job="theseus",instance="n1"}', values: '1x10 0x30'}
      - {series: 'theseus_raft_has_leader{job="theseus",instance="n2"}', values: '1x10 0x30'}
      - {series: 'theseus_raft_has_leader{job="theseus-b",instance="n1"}', values: '0x40'}
      - {series: 'theseus_raft_has_leader{job="theseus-b",instance="n2"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: TheseusNoLeader}
      - eval_time: 15m
        alertname: TheseusNoLeader
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "critical"}
            exp_annotations:
              summary: "theseus has no leader: it accepts no writes."
              description: "`theseus system ha peers` names the members that do not answer: start them. If they are lost for good: docs/recovery.md."
  - name: a member that is down, one that is not ready, and one that restarts for its upgrade
    interval: 1m
    input_series:
      - {series: 'up{job="theseus",instance="n1"}', values: '1 0x30'}
      - {series: 'up{job="theseus",instance="n2"}', values: '1x31'}
      - {series: 'theseus_ready{job="theseus",instance="n2"}', values: '1 0x30'}
      - {series: 'up{job="theseus",instance="n3"}', values: '1x5 0 1x30'}
      - {series: 'theseus_ready{job="theseus",instance="n3"}', values: '1x5 _ 1x30'}
      - {series: 'up{job="other",instance="x"}', values: '0x40'}
    alert_rule_test:
      - {eval_time: 5m, alertname: TheseusMemberNotReady}
      - eval_time: 10m
        alertname: TheseusMemberNotReady
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "n1", severity: "warning"}
            exp_annotations:
              summary: "n1 of theseus is not ready, or cannot be scraped."
              description: "`curl -k 'https://n1/readyz?verbose'` shows which condition fails. If it does not answer, check that theseusd runs; if it does, check the credentials that Prometheus uses."
          - exp_labels: {job: "theseus", instance: "n2", severity: "warning"}
            exp_annotations:
              summary: "n2 of theseus is not ready, or cannot be scraped."
              description: "`curl -k 'https://n2/readyz?verbose'` shows which condition fails. If it does not answer, check that theseusd runs; if it does, check the credentials that Prometheus uses."
  - name: a disk that fills up
    interval: 1m
    input_series:
      - {series: 'theseus_disk_free_bytes{job="theseus",instance="n1"}', values: '20x5 5x30'}
      - {series: 'theseus_disk_size_bytes{job="theseus",instance="n1"}', values: '100x40'}
    alert_rule_test:
      - {eval_time: 8m, alertname: TheseusDiskNearlyFull}
      - eval_time: 15m
        alertname: TheseusDiskNearlyFull
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "n1", severity: "warning"}
            exp_annotations:
              summary: "n1 of theseus has 5% of its disk left."
              description: "Free or add disk space there. A member that cannot write to its log is not ready, and a package that does not fit is refused."
  - name: certificates that expire in 10, 20 and 60 days, and a CA that does in 60
    interval: 1m
    input_series:
      - {series: 'theseus_certificate_expiry_timestamp_seconds{job="theseus",instance="n1",certificate="api"}', values: '864000x5'}
      - {series: 'theseus_certificate_expiry_timestamp_seconds{job="theseus",instance="n1",certificate="member"}', values: '1728000x5'}
      - {series: 'theseus_certificate_expiry_timestamp_seconds{job="theseus",instance="n1",certificate="ca"}', values: '5184000x5'}
      - {series: 'theseus_certificate_expiry_timestamp_seconds{job="theseus",instance="n2",certificate="ca"}', values: '8640000x5'}
    alert_rule_test:
      - eval_time: 0m
        alertname: TheseusCertificateExpires
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "n1", certificate: "api", severity: "warning"}
            exp_annotations:
              summary: "The certificate api of n1 expires in 10d 0h 0m 0s."
              description: "api-cert: renew the file and send theseusd SIGHUP. Others are renewed automatically, a month before they expire: the member's log says why that failed."
      - eval_time: 0m
        alertname: TheseusCAExpires
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "n1", certificate: "ca", severity: "warning"}
            exp_annotations:
              summary: "The CA that signs the API of n1 expires in 60d 0h 0m 0s."
              description: "Give clients the next CA, then retire this one: `theseus system ha ca`, docs/members.md."
  - name: members on two versions, with and without an upgrade
    interval: 1m
    input_series:
      - {series: 'theseus_build_info{job="theseus",instance="n1",version="1.0.0"}', values: '1x60'}
      - {series: 'theseus_build_info{job="theseus",instance="n2",version="1.1.0"}', values: '1x60'}
      - {series: 'theseus_build_info{job="theseus-b",instance="n1",version="1.0.0"}', values: '1x60'}
      - {series: 'theseus_build_info{job="theseus-b",instance="n2",version="1.1.0"}', values: '1x60'}
      - {series: 'theseus_upgrade_status{job="theseus-b",instance="n1",status="working",phase="rolling",outcome=""}', values: '1x60'}
    alert_rule_test:
      - {eval_time: 20m, alertname: TheseusVersionsDiffer}
      - eval_time: 40m
        alertname: TheseusVersionsDiffer
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "warning"}
            exp_annotations:
              summary: "The members of theseus run 2 versions, and no upgrade is running."
              description: "`theseus system ha peers` shows each member's version, and `theseus system upgrade status` whether an upgrade can be continued."
  - name: a service that restarts on one host, and is sick and has drifted on another
    interval: 1m
    input_series:
      - {series: 'theseus_service_healthy{job="theseus",instance="n1",service="etcd",member="n1"}', values: '1x9 0x2 1x30'}
      - {series: 'theseus_service_healthy{job="theseus",instance="n2",service="etcd",member="n2"}', values: '1x9 0x30'}
      - {series: 'theseus_service_drift{job="theseus",instance="n1",service="etcd",member="n1"}', values: '0x40'}
      - {series: 'theseus_service_drift{job="theseus",instance="n2",service="etcd",member="n2"}', values: '0x9 1x30'}
    alert_rule_test:
      - {eval_time: 12m, alertname: TheseusServiceUnhealthy}
      - eval_time: 16m
        alertname: TheseusServiceUnhealthy
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "n2", service: "etcd", member: "n2", severity: "critical"}
            exp_annotations:
              summary: "etcd is not healthy on n2 of theseus."
              description: "`theseus service show etcd` shows the reason."
      - {eval_time: 16m, alertname: TheseusServiceDrift}
      - eval_time: 21m
        alertname: TheseusServiceDrift
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "n2", service: "etcd", member: "n2", severity: "warning"}
            exp_annotations:
              summary: "etcd has drifted from its package on n2 of theseus."
              description: "`theseus service show etcd` shows what differs, and the remedy."
  - name: an upgrade of one service excuses the mixed versions of no other, nor of theseusd
    interval: 1m
    input_series:
      - {series: 'theseus_service_info{job="theseus",instance="n1",service="etcd",member="n1",version="3.4.23"}', values: '1x60'}
      - {series: 'theseus_service_info{job="theseus",instance="n2",service="etcd",member="n2",version="3.5.0"}', values: '1x60'}
      - {series: 'theseus_service_info{job="theseus",instance="n1",service="redis",member="n1",version="7.0.15"}', values: '1x60'}
      - {series: 'theseus_service_info{job="theseus",instance="n2",service="redis",member="n2",version="7.2.0"}', values: '1x60'}
      - {series: 'theseus_build_info{job="theseus",instance="n1",version="1.0.0"}', values: '1x60'}
      - {series: 'theseus_build_info{job="theseus",instance="n2",version="1.1.0"}', values: '1x60'}
      - {series: 'theseus_upgrade_status{job="theseus",instance="n1",status="working",phase="rolling",outcome=""}', values: '1x60'}
      - {series: 'theseus_service_upgrade_info{job="theseus",instance="n1",service="etcd",from="3.4.23",to="3.5.0"}', values: '1x60'}
    alert_rule_test:
      - {eval_time: 20m, alertname: TheseusServiceVersionsDiffer}
      - eval_time: 40m
        alertname: TheseusServiceVersionsDiffer
        exp_alerts:
          - exp_labels: {job: "theseus", service: "redis", severity: "warning"}
            exp_annotations:
              summary: "The hosts of theseus run 2 versions of redis, and no upgrade of it is running."
              description: "`theseus service show redis` shows which host runs which, and `theseus system upgrade status` whether an upgrade can be continued."
      - eval_time: 40m
        alertname: TheseusVersionsDiffer
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "warning"}
            exp_annotations:
              summary: "The members of theseus run 2 versions, and no upgrade is running."
              description: "`theseus system ha peers` shows each member's version, and `theseus system upgrade status` whether an upgrade can be continued."
  - name: a failure after the point of no return, one before it, and a requested rollback
    interval: 1m
    input_series:
      - {series: 'theseus_service_upgrade_irreversible{job="theseus",instance="n1",service="etcd"}', values: '0x4 1x30'}
      - {series: 'theseus_upgrade_status{job="theseus",instance="n1",status="failed",phase="failed",outcome="failed"}', values: '_x10 1x20'}
      - {series: 'theseus_service_upgrade_irreversible{job="theseus-b",instance="n1",service="etcd"}', values: '0x30'}
      - {series: 'theseus_upgrade_status{job="theseus-b",instance="n1",status="failed",phase="failed",outcome="failed"}', values: '_x10 1x20'}
      - {series: 'theseus_service_upgrade_reverted{job="theseus-b",instance="n1",service="etcd",member="n2"}', values: '0x9 1x20'}
      - {series: 'theseus_service_upgrade_reverted{job="theseus-c",instance="n1",service="etcd",member="n2"}', values: '0x9 1x20'}
      - {series: 'theseus_upgrade_rollback_requested{job="theseus-c",instance="n1"}', values: '1x30'}
    alert_rule_test:
      - {eval_time: 8m, alertname: TheseusServiceFailedPastNoReturn}
      - eval_time: 12m
        alertname: TheseusServiceFailedPastNoReturn
        exp_alerts:
          - exp_labels: {job: "theseus", service: "etcd", severity: "critical"}
            exp_annotations:
              summary: "The upgrade of etcd in theseus failed after its point of no return."
              description: "Nothing was reverted, and a rollback is refused. `theseus system upgrade why` shows the reason, and names the backup."
      - {eval_time: 8m, alertname: TheseusServiceReverted}
      - eval_time: 12m
        alertname: TheseusServiceReverted
        exp_alerts:
          - exp_labels: {job: "theseus-b", service: "etcd", member: "n2", severity: "warning"}
            exp_annotations:
              summary: "etcd was reverted to its previous version on n2 of theseus-b."
              description: "`theseus system upgrade why` shows the reason. The alert ends when the upgrade is unstaged."
  - name: a backup that is overdue until it succeeds, and one that only a lagging member finds overdue
    interval: 1m
    input_series:
      - {series: 'theseus_backup_due_timestamp_seconds{job="theseus",instance="n1"}', values: '600x89 87000x30'}
      - {series: 'theseus_backup_failed_attempts{job="theseus",instance="n1"}', values: '0x9 3x79 0x30'}
      - {series: 'theseus_raft_leader{job="theseus",instance="n1"}', values: '1x120'}
      - {series: 'theseus_backup_due_timestamp_seconds{job="theseus-b",instance="n1"}', values: '87000x120'}
      - {series: 'theseus_backup_due_timestamp_seconds{job="theseus-b",instance="n2"}', values: '600x120'}
      - {series: 'theseus_backup_failed_attempts{job="theseus-b",instance="n2"}', values: '1x120'}
      - {series: 'theseus_raft_leader{job="theseus-b",instance="n2"}', values: '0x120'}
    alert_rule_test:
      - {eval_time: 15m, alertname: TheseusBackupFailing}
      - eval_time: 25m
        alertname: TheseusBackupFailing
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "n1", severity: "warning"}
            exp_annotations:
              summary: "The scheduled backup of theseus fails on n1."
              description: "`theseus backup schedule show` shows the error. The backup is retried."
      - {eval_time: 65m, alertname: TheseusBackupOverdue}
      - eval_time: 75m
        alertname: TheseusBackupOverdue
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "critical"}
            exp_annotations:
              summary: "The last good backup of theseus is over an hour older than its schedule allows."
              description: "`theseus backup schedule show` shows the last good backup and the error. Backups need a leader."
      - {eval_time: 100m, alertname: TheseusBackupOverdue}
      - {eval_time: 100m, alertname: TheseusBackupFailing}
  - name: a member that is down by the leader's records, and later only by a lagging member's
    interval: 1m
    input_series:
      - {series: 'theseus_troubles{job="theseus",instance="n1",type="member.down"}', values: '0x4 1x9 0x10'}
      - {series: 'theseus_troubles{job="theseus",instance="n1",type="service.drift"}', values: '1x25'}
      - {series: 'theseus_troubles{job="theseus",instance="n2",type="member.down"}', values: '0x4 1x20'}
      - {series: 'theseus_raft_leader{job="theseus",instance="n1"}', values: '1x25'}
      - {series: 'theseus_raft_leader{job="theseus",instance="n2"}', values: '0x25'}
    alert_rule_test:
      - {eval_time: 3m, alertname: TheseusMemberDown}
      - eval_time: 10m
        alertname: TheseusMemberDown
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "warning"}
            exp_annotations:
              summary: "The leader of theseus finds a member down, and no upgrade is the cause."
              description: "`theseus notify troubles` names the members. Start them, or remove them with `theseus system ha remove`."
      - {eval_time: 20m, alertname: TheseusMemberDown}
  - name: a host that does not return from its reboot
    interval: 1m
    input_series:
      - {series: 'theseus_host_run_info{job="theseus",instance="a"}', values: '1x90'}
      - {series: 'theseus_host_out_since_seconds{job="theseus",instance="a",member="n2",cause="turn"}', values: '0x90'}
      - {series: 'theseus_upgrade_turn_start_time_seconds{job="theseus",instance="a",member="n2"}', values: '0x90'}
      - {series: 'theseus_upgrade_turn_limit_seconds{job="theseus",instance="a",member="n2"}', values: '3610x90'}
      - {series: 'theseus_host_info{job="theseus",instance="b",member="n2"}', values: '1x9 stale'}
      - {series: 'theseus_ready{job="theseus",instance="b"}', values: '1x9 stale'}
      - {series: 'up{job="theseus",instance="b"}', values: '1x9 0x80'}
    alert_rule_test:
      - {eval_time: 24m, alertname: TheseusHostNotBack}
      - eval_time: 26m
        alertname: TheseusHostNotBack
        exp_alerts:
          - exp_labels: {job: "theseus", member: "n2", severity: "critical"}
            exp_annotations:
              summary: "n2 of theseus has not come back during its patch or reboot."
              description: "No host of its groups is patched or rebooted meanwhile. Bring this one back, or run `theseus host give-up n2`."
      - {eval_time: 26m, alertname: TheseusMemberNotReady}
      - {eval_time: 60m, alertname: TheseusHostTurnLasts}
      - eval_time: 63m
        alertname: TheseusHostTurnLasts
        exp_alerts:
          - exp_labels: {job: "theseus", member: "n2", severity: "critical"}
            exp_annotations:
              summary: "n2 of theseus has been patching or rebooting for longer than the deadline."
              description: "Its turn does not expire. `theseus run why` shows what it waits for."
      - {eval_time: 63m, alertname: TheseusMemberTurnTooLong}
  - name: a patch that fails at one host
    interval: 1m
    input_series:
      - {series: 'theseus_host_run_info{job="theseus",instance="a"}', values: '1x40'}
      - {series: 'theseus_upgrade_status{job="theseus",instance="a",status="failed",outcome="failed"}', values: '_x20 1x20'}
      - {series: 'theseus_host_out_since_seconds{job="theseus",instance="a",member="n2",cause="turn"}', values: '0x19 stale'}
      - {series: 'theseus_service_healthy{job="theseus",instance="b",member="n2",service="kv"}', values: '0x40'}
      - {series: 'theseus_service_drift{job="theseus",instance="b",member="n2",service="kv"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 19m, alertname: TheseusHostRunFailed}
      - {eval_time: 19m, alertname: TheseusServiceUnhealthy}
      - {eval_time: 19m, alertname: TheseusServiceDrift}
      - eval_time: 21m
        alertname: TheseusHostRunFailed
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "critical"}
            exp_annotations:
              summary: "The patch or reboot of the hosts of theseus failed."
              description: "`theseus run show` has the reason, the changed packages and any undo. `theseus run why` says what to do."
      - {eval_time: 21m, alertname: TheseusUpgradeFailed}
      - eval_time: 26m
        alertname: TheseusServiceUnhealthy
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "b", member: "n2", service: "kv", severity: "critical"}
            exp_annotations:
              summary: "kv is not healthy on n2 of theseus."
              description: "`theseus service show kv` shows the reason."
  - name: a failed patch pages only when a person is needed
    interval: 1m
    input_series:
      - {series: 'theseus_host_run_info{job="theseus",instance="a"}', values: '1x10'}
      - {series: 'theseus_upgrade_status{job="theseus",instance="a",status="failed",outcome="failed"}', values: '1x10'}
      - {series: 'theseus_upgrade_needs_operator{job="theseus",instance="a"}', values: '0x10'}
      - {series: 'theseus_run_info{job="theseus",instance="a",run="u",kind="patch",state="failed"}', values: '1x10'}
      - {series: 'theseus_run_needs_operator{job="theseus",instance="a",run="u"}', values: '0x10'}
      - {series: 'theseus_host_security_since_seconds{job="theseus",instance="a",member="n1"}', values: '-900000x10'}
      - {series: 'theseus_host_scheduled{job="theseus",instance="a",member="n1"}', values: '1x10'}
      - {series: 'theseus_raft_leader{job="theseus",instance="a"}', values: '1x10'}
      - {series: 'theseus_patching_call_info{job="theseus",instance="a",cause="db is late",command="theseus host allow db"}', values: '1x10'}
      - {series: 'theseus_troubles{job="theseus",instance="a",type="patch.needs-operator"}', values: '0x5 1x5'}
    alert_rule_test:
      - {eval_time: 5m, alertname: TheseusHostRunFailed}
      - {eval_time: 5m, alertname: TheseusHostSecurityUpdates}
      - {eval_time: 5m, alertname: TheseusPatchingNeedsOperator}
      - eval_time: 8m
        alertname: TheseusPatchingNeedsOperator
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "critical", cause: "db is late", command: "theseus host allow db"}
            exp_annotations:
              summary: "Patching of theseus needs an operator: db is late."
              description: "Read `theseus status` first: it says what has happened, and what to try. Its command is `theseus host allow db`."
  - name: a failed upgrade is no failed patch
    interval: 1m
    input_series:
      - {series: 'theseus_upgrade_status{job="theseus",instance="a",status="failed",outcome="failed"}', values: '1x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: TheseusHostRunFailed}
  - name: a patch excuses different versions of a service, and not of theseusd
    interval: 1m
    input_series:
      - {series: 'theseus_host_run_info{job="theseus",instance="a"}', values: '1x60'}
      - {series: 'theseus_upgrade_status{job="theseus",instance="a",status="working"}', values: '1x60'}
      - {series: 'theseus_service_info{job="theseus",instance="a",service="kv",version="1"}', values: '1x60'}
      - {series: 'theseus_service_info{job="theseus",instance="b",service="kv",version="2"}', values: '1x60'}
      - {series: 'theseus_build_info{job="theseus",instance="a",version="1"}', values: '1x60'}
      - {series: 'theseus_build_info{job="theseus",instance="b",version="2"}', values: '1x60'}
    alert_rule_test:
      - {eval_time: 40m, alertname: TheseusServiceVersionsDiffer}
      - eval_time: 40m
        alertname: TheseusVersionsDiffer
        exp_alerts:
          - exp_labels: {job: "theseus", severity: "warning"}
            exp_annotations:
              summary: "The members of theseus run 2 versions, and no upgrade is running."
              description: "`theseus system ha peers` shows each member's version, and `theseus system upgrade status` whether an upgrade can be continued."
  - name: a registered service that has reported no version on one host
    interval: 1m
    input_series:
      - {series: 'theseus_service_info{job="theseus",instance="a",service="kv",version="1"}', values: '1x60'}
      - {series: 'theseus_service_info{job="theseus",instance="b",service="kv",version=""}', values: '1x60'}
    alert_rule_test:
      - {eval_time: 40m, alertname: TheseusServiceVersionsDiffer}
  - name: security updates that stay pending
    interval: 1m
    input_series:
      - {series: 'theseus_host_security_since_seconds{job="theseus",instance="b",member="n2"}', values: '-690600x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: TheseusHostSecurityUpdates}
      - eval_time: 11m
        alertname: TheseusHostSecurityUpdates
        exp_alerts:
          - exp_labels: {job: "theseus", instance: "b", member: "n2", severity: "warning"}
            exp_annotations:
              summary: "n2 of theseus has had security updates pending for over 8 days."
              description: "`theseus host patch --security` installs them, unless `theseus host list` shows them as held. `theseus host schedule` shows why a scheduled patch did not start."

  - name: an approval pages nobody, and hides no other run
    interval: 1m
    input_series:
      - {series: 'theseus_upgrade_needs_operator{job="t", instance="a"}', values: 1x60}
      - {series: 'theseus_run_needs_operator{job="t", instance="a", run="a"}', values: 1x60}
      - {series: 'theseus_run_awaits_approval{job="t", instance="a", run="a"}', values: 1x60}
      - {series: 'theseus_run_needs_operator{job="t", instance="a", run="b"}', values: 0x30 1x30}
      - {series: 'theseus_run_awaits_approval{job="t", instance="a", run="b"}', values: 0x60}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="TheseusApprovalWanted", severity="info"}', value: 1}
      - expr: count(ALERTS{alertname="TheseusUpgradeNeedsOperator", alertstate="firing"})
        eval_time: 55m
        exp_samples:
          - {labels: '{}', value: 1}

  - name: a failed patch behind a newer run, and clusters with different versions
    interval: 1m
    input_series:
      - {series: 'theseus_run_info{job="t", run="a", kind="patch", status="failed", state="failed"}', values: 1x60}
      - {series: 'theseus_run_needs_operator{job="t", run="a"}', values: 1x60}
      - {series: 'theseus_upgrade_needs_operator{job="t"}', values: 0x60}
      - {series: 'theseus_service_info{job="t", service="db", service_cluster="a", version="1"}', values: 1x60}
      - {series: 'theseus_service_info{job="t", service="db", service_cluster="b", version="2"}', values: 1x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="TheseusHostRunFailed"}', value: 1}
          - {labels: '{alertname="TheseusUpgradeNeedsOperator"}', value: 1}
