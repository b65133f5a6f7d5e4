# Alerts for Theseus clusters, evaluated per job. See docs/monitoring.md.
groups:
  - name: theseus
    rules:
      - alert: TheseusUpgradeNeedsOperator
        expr: >-
          max by (job) ((theseus_upgrade_needs_operator unless on (job, instance) theseus_run_awaits_approval == 1)
          or (theseus_run_needs_operator unless on (job, instance, run) theseus_run_awaits_approval == 1)) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The upgrade of {{ $labels.job }} waits for an operator.
          description: "`theseus run why` shows what it waits for, and the commands to choose from."

      - alert: TheseusUpgradeFailed
        expr: >-
          (max by (job) (theseus_upgrade_status{outcome="failed"}) == 1 unless on (job) theseus_host_run_info)
          or max by (job) (theseus_run_info{kind="service-restart", state="failed"})
        labels: {severity: critical}
        annotations:
          summary: The upgrade of {{ $labels.job }} failed.
          description: "`theseus run why` shows the reason. Start it again, roll it back or unstage it: docs/recovery.md."

      - alert: TheseusMemberReverted
        expr: max by (job, member) (theseus_upgrade_member_reverted) == 1 unless on (job) theseus_upgrade_rollback_requested == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} was reverted to its previous binary."
          description: "`theseus system upgrade why` shows the reason. The alert ends when the upgrade is unstaged."

      - alert: TheseusMemberTurnTooLong
        expr: >-
          time() - max by (job, member) (theseus_upgrade_turn_start_time_seconds) > max by (job, member) (theseus_upgrade_turn_limit_seconds)
          unless on (job) theseus_host_run_info
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} has been upgrading for longer than its deadline."
          description: "`theseus system upgrade status` shows what blocks it. Check that member's log, and whether its process is running."

      - alert: TheseusNoLeader
        expr: max by (job) (theseus_raft_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader: it accepts no writes."
          description: "`theseus system ha peers` names the members that do not answer: start them. If they are lost for good: docs/recovery.md."

      # A host may be down in its turn, and for a day in its maintenance. Its last scrape says which member it is.
      - alert: TheseusMemberNotReady
        expr: >-
          (up{job=~"theseus.*"} == 0 or theseus_ready == 0)
          unless on (job, instance) (last_over_time(theseus_host_info[1d]) and on (job, member) theseus_host_out_since_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} is not ready, or cannot be scraped."
          description: "`curl -k 'https://{{ $labels.instance }}/readyz?verbose'` shows which condition fails. If it does not answer, check that theseusd runs; if it does, check the credentials that Prometheus uses."

      - alert: TheseusDiskNearlyFull
        expr: theseus_disk_free_bytes / theseus_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has {{ $value | humanizePercentage }} of its disk left."
          description: Free or add disk space there. A member that cannot write to its log is not ready, and a package that does not fit is refused.

      - alert: TheseusCertificateExpires
        expr: theseus_certificate_expiry_timestamp_seconds{certificate!="ca"} - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.certificate }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: "api-cert: renew the file and send theseusd SIGHUP. Others are renewed automatically, a month before they expire: the member's log says why that failed."

      - alert: TheseusCAExpires
        expr: theseus_certificate_expiry_timestamp_seconds{certificate="ca"} - time() < 90 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The CA that signs the API of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: "Give clients the next CA, then retire this one: `theseus system ha ca`, docs/members.md."

      - alert: TheseusVersionsDiffer
        expr: >-
          count by (job) (count by (job, version) (theseus_build_info)) > 1
          unless on (job) (theseus_upgrade_status{status="working"} unless on (job) (theseus_service_upgrade_info or theseus_host_run_info))
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The members of {{ $labels.job }} run {{ $value }} versions, and no upgrade is running.
          description: "`theseus system ha peers` shows each member's version, and `theseus system upgrade status` whether an upgrade can be continued."

      - alert: TheseusServiceUnhealthy
        expr: theseus_service_healthy == 0 unless on (job, member) theseus_host_out_since_seconds
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} is not healthy on {{ $labels.member }} of {{ $labels.job }}."
          description: "`theseus service show {{ $labels.service }}` shows the reason."

      - alert: TheseusServiceDrift
        expr: theseus_service_drift == 1 unless on (job, member) theseus_host_out_since_seconds
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} has drifted from its package on {{ $labels.member }} of {{ $labels.job }}."
          description: "`theseus service show {{ $labels.service }}` shows what differs, and the remedy."

      - alert: TheseusServiceVersionsDiffer
        expr: >-
          count by (job, service, service_cluster) (count by (job, service, service_cluster, version) (theseus_service_info{version!=""})) > 1
          unless on (job) theseus_run_info{kind="patch", status="working"}
          unless on (job) (theseus_host_run_info and on (job) theseus_upgrade_status{status="working"})
          unless on (job, service) (theseus_service_upgrade_info and on (job) theseus_upgrade_status{status="working"})
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The hosts of {{ $labels.job }} run {{ $value }} versions of {{ $labels.service }}, and no upgrade of it is running."
          description: "`theseus service show {{ $labels.service }}` shows which host runs which, and `theseus system upgrade status` whether an upgrade can be continued."

      - alert: TheseusServiceReverted
        expr: max by (job, service, member) (theseus_service_upgrade_reverted) == 1 unless on (job) theseus_upgrade_rollback_requested == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} was reverted to its previous version on {{ $labels.member }} of {{ $labels.job }}."
          description: "`theseus system upgrade why` shows the reason. The alert ends when the upgrade is unstaged."

      - alert: TheseusServiceFailedPastNoReturn
        expr: max by (job, service) (theseus_service_upgrade_irreversible) == 1 and on (job) theseus_upgrade_status{outcome="failed"}
        labels: {severity: critical}
        annotations:
          summary: "The upgrade of {{ $labels.service }} in {{ $labels.job }} failed after its point of no return."
          description: "Nothing was reverted, and a rollback is refused. `theseus system upgrade why` shows the reason, and names the backup."

      - alert: TheseusBackupOverdue
        expr: time() - max by (job) (theseus_backup_due_timestamp_seconds) > 3600
        labels: {severity: critical}
        annotations:
          summary: The last good backup of {{ $labels.job }} is over an hour older than its schedule allows.
          description: "`theseus backup schedule show` shows the last good backup and the error. Backups need a leader."

      - alert: TheseusBackupFailing
        expr: theseus_backup_failed_attempts > 0 and on (job, instance) theseus_raft_leader == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The scheduled backup of {{ $labels.job }} fails on {{ $labels.instance }}.
          description: "`theseus backup schedule show` shows the error. The backup is retried."

      - alert: TheseusMemberDown
        expr: max by (job) (theseus_troubles{type="member.down"} and on (job, instance) theseus_raft_leader == 1) > 0
        labels: {severity: warning}
        annotations:
          summary: The leader of {{ $labels.job }} finds a member down, and no upgrade is the cause.
          description: "`theseus notify troubles` names the members. Start them, or remove them with `theseus system ha remove`."

      - alert: TheseusPatchingNeedsOperator
        expr: >-
          max by (job, cause, command) (theseus_patching_call_info
          and on (job, instance) theseus_troubles{type="patch.needs-operator"} > 0 and on (job, instance) theseus_raft_leader == 1)
        labels: {severity: critical}
        annotations:
          summary: "Patching of {{ $labels.job }} needs an operator: {{ $labels.cause }}."
          description: "Read `theseus status` first: it says what has happened, and what to try. Its command is `{{ $labels.command }}`."

      - alert: TheseusApprovalWanted
        expr: max by (job, run) (theseus_run_awaits_approval) == 1
        for: 1m
        labels: {severity: info}
        annotations:
          summary: A patch of {{ $labels.job }} has passed its bake, and waits for an approval.
          description: "`theseus run approve {{ $labels.run }} --dry-run` shows its updates."

      - alert: TheseusHostRunFailed
        expr: >-
          max by (job) (theseus_upgrade_status{outcome="failed"} and on (job, instance) theseus_host_run_info
          unless on (job, instance) theseus_upgrade_needs_operator == 0) == 1
          or max by (job) (theseus_run_info{kind=~"patch|reboot|undo", state="failed"}
          unless on (job, instance, run) theseus_run_needs_operator == 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The patch or reboot of the hosts of {{ $labels.job }} failed.
          description: "`theseus run show` has the reason, the changed packages and any undo. `theseus run why` says what to do."

      - alert: TheseusHostNotBack
        expr: >-
          max by (job, member) (theseus_host_out_since_seconds{cause="turn"})
          unless on (job, member) (theseus_host_info and on (job, instance) theseus_ready == 1)
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} has not come back during its patch or reboot."
          description: "No host of its groups is patched or rebooted meanwhile. Bring this one back, or run `theseus host give-up {{ $labels.member }}`."

      - alert: TheseusHostTurnLasts
        expr: >-
          time() - max by (job, member) (theseus_host_out_since_seconds{cause="turn"})
          > max by (job, member) (theseus_host_turn_limit_seconds or theseus_upgrade_turn_limit_seconds)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} has been patching or rebooting for longer than the deadline."
          description: "Its turn does not expire. `theseus run why` shows what it waits for."

      - alert: TheseusHostMaintenanceLasts
        expr: time() - max by (job, member) (theseus_host_out_since_seconds{cause="maintenance"}) > 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} has been in maintenance for over a day."
          description: "It holds up its groups, and runs without --on or --parallel. `theseus host list` shows the owner and the reason; `theseus host maintenance exit {{ $labels.member }}` ends it."

      # A host with a schedule raises TheseusPatchingNeedsOperator instead, after two cycles.
      - alert: TheseusHostSecurityUpdates
        expr: time() - theseus_host_security_since_seconds > 8 * 86400 unless on (job, instance) theseus_host_scheduled == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} has had security updates pending for over 8 days."
          description: "`theseus host patch --security` installs them, unless `theseus host list` shows them as held. `theseus host schedule` shows why a scheduled patch did not start."

      - alert: TheseusHostNeedsReboot
        expr: theseus_host_reboot_needed == 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} has needed a reboot for a day."
          description: "`theseus host list` shows the reason, and `theseus host reboot --if-needed` reboots it."

      - alert: TheseusHostNeedsRestart
        expr: theseus_host_restart_needed == 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} has run a replaced file for a day on {{ $labels.member }} of {{ $labels.job }}."
          description: "`theseus service restart {{ $labels.service }}` restarts it on one host at a time."

      - alert: TheseusHostStaleUnits
        expr: count by (job, member) (theseus_host_stale_unit)
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "Unregistered units have run replaced code for a day on {{ $labels.member }} of {{ $labels.job }}."
          description: "`theseus host list` names them, and a patch or a schedule with --restart-others restarts them."

      - alert: TheseusHostUnknown
        expr: theseus_host_unknown == 1 unless on (job, member) theseus_host_out_since_seconds
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} cannot tell whether it needs: {{ $labels.what }}."
          description: "The corresponding alerts cannot fire. `theseus host list` shows the reason."
