# Alert rules for Prometheus; see docs/operating/monitoring.md. A critical alert means that the alarm is raised, as
# docs/reference/problems.md describes. The rules keep all labels of the targets, so one Prometheus can watch several
# clusters. Give all targets of one job and cluster the same labels, apart from instance.
groups:
  - name: dems
    rules:
      # This is /healthz/all. It covers every cause; the other critical alerts say more about the common ones.
      - alert: DemsAlarm
        expr: max without (instance) (dems_frontend_alarm) == 1
        labels: {severity: critical}
        annotations:
          summary: "DEMS needs attention. Run demsctl cluster status."

      # Servers that are down cannot raise the alarm, so the next three rules go by the scrapes.
      - alert: DemsMostServersDown
        expr: avg without (instance) (up and on (job) max_over_time(dems_build_info[7d])) < 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Most or all servers of the job {{ $labels.job }} do not respond to Prometheus."

      - alert: DemsNeverScraped
        expr: max without (instance) (max_over_time(up{job=~"dems.*"}[7d])) == 0 and count without (instance) (up)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape any target of the job {{ $labels.job }}. Check the addresses, TLS and the token."

      # A target that service discovery has dropped has no up series at all. Other labels than these two may
      # change whenever a target is replaced.
      - alert: DemsTargetsGone
        expr: max by (job, cluster) (max_over_time(dems_build_info[7d])) unless max by (job, cluster) (up)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus no longer has any target of the job {{ $labels.job }}. Check its service discovery."

      - alert: DemsServerDown
        expr: up == 0 and on (job, instance) max_over_time(dems_build_info[7d])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not respond to Prometheus."

      # A single server gets four more minutes, for a reboot.
      - alert: DemsFrontEndNotReady
        expr: >-
          dems_frontend_ready == 0
          unless (count without (node) (dems_frontend_node_healthy) == 1 and max_over_time(dems_frontend_ready[4m]) == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write; see /readyz?verbose."

      # These errors also occur when a front end sheds load. If requests keep failing otherwise, DemsAlarm fires.
      - alert: DemsRequestsFail
        expr: >-
          sum without (code)
          (rate(dems_frontend_problems_total{code=~"unavailable|indeterminate|no_majority"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Requests to {{ $labels.instance }} keep failing."

      # The exception is for nodes such as a new one that is catching up.
      - alert: DemsNodeNotHealthy
        expr: >-
          min without (instance) (dems_frontend_node_healthy) == 0
          unless max without (instance) (dems_frontend_node_degraded) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} is not healthy; see demsctl cluster status."

      - alert: DemsNodeProblem
        expr: >-
          max without (instance)
          (dems_frontend_node_problem{code=~"survivor|certificate_ending|certificate_expired|low_disk|low_memory|snapshots_failing|data_deleted|version_differs|cannot_lead"}
            unless (dems_frontend_node_problem{code="snapshots_failing"} and ignoring (code) dems_frontend_node_healthy == 0)) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} has the problem {{ $labels.code }}; see demsctl cluster status."

      - alert: DemsNodeProblem
        expr: >-
          max without (instance)
          (dems_frontend_node_problem{code!~"survivor|certificate_ending|certificate_expired|low_disk|low_memory|snapshots_failing|data_deleted|version_differs|cannot_lead"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} has the problem {{ $labels.code }}; see demsctl cluster status."

      - alert: DemsTwoClusters
        expr: max without (instance, code) (dems_frontend_server_problem{code="two_clusters"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "Two sets of servers may be selling the same seats. Run demsctl cluster status immediately."

      # An unhealthy node may have been outvoted, so its history_lost, broken_state and snapshots_failing are left to
      # DemsAlarm, which can tell.
      - alert: DemsHistoryLost
        expr: >-
          max without (instance, node, code)
          (dems_frontend_node_problem{code="history_lost"} unless ignoring (code) dems_frontend_node_healthy == 0) == 1
        labels: {severity: critical}
        annotations:
          summary: "No node has a part of the history; see demsctl cluster status."

      - alert: DemsRolledBack
        expr: max without (instance, code) (dems_frontend_node_problem{code="rolled_back"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "The cluster has lost acknowledged operations, and {{ $labels.node }} keeps them; see demsctl cluster status."

      - alert: DemsCommandFailed
        expr: sum without (instance) (increase(dems_frontend_commands_failed_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A request failed because of a bug in DEMS. Sales continue; see demsctl incidents."

      - alert: DemsNodeStuck
        expr: max without (instance, code) (dems_frontend_node_problem{code="stuck"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} cannot get past an entry. Keep its data directory; see demsctl cluster status."

      - alert: DemsBrokenState
        expr: >-
          max without (instance, code)
          (dems_frontend_node_problem{code="broken_state"} unless ignoring (code) dems_frontend_node_healthy == 0) == 1
        labels: {severity: critical}
        annotations:
          summary: "A bug has broken the state of {{ $labels.node }}. Sales continue until the disk is full; see demsctl cluster status."

      - alert: DemsKeysForgottenEarly
        expr: >-
          min without (instance)
          (dems_node_key_forgotten_early_age_seconds < 3600 and increase(dems_node_keys_forgotten_early_total[15m]) > 0)
        labels: {severity: warning}
        annotations:
          summary: "Idempotency keys are forgotten within an hour; a late retry is executed again."

      - alert: DemsIncident
        expr: >-
          max without (instance)
          (increase(dems_node_incidents_total{kind=~"conviction|quarantine|no-majority"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "There was an incident of the kind {{ $labels.kind }}; see demsctl incidents."

      - alert: DemsLeaderChangesOften
        expr: max without (instance, kind) (increase(dems_node_incidents_total{kind="leader-change"}[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "The leader changes often; check disks and network."

      - alert: DemsDiskSlow
        expr: histogram_quantile(0.99, rate(dems_node_store_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow."

      - alert: DemsCertificateExpiresSoon
        expr: dems_certificate_expiry_timestamp_seconds - time() < 21 * 86400 > 0
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} for {{ $labels.towards }} expires within 21 days."

      - alert: DemsCertificateExpired
        expr: dems_certificate_expiry_timestamp_seconds <= time()
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.instance }} for {{ $labels.towards }} has expired."

      - alert: DemsAuditLinesLost
        expr: increase(dems_frontend_audit_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The log of {{ $labels.instance }} is too slow, and audit lines are lost."

      - alert: DemsLogLinesDropped
        expr: increase(dems_log_lines_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops log lines; check what reads its standard error."

      - alert: DemsBackupOverdue
        expr: >-
          time() - (dems_backup_success_timestamp_seconds > 0) > 90 * 60
          or max without (code) (dems_frontend_server_problem{code=~"backup_failing|backup_overdue"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "The backup on {{ $labels.instance }} has failed or is overdue; see systemctl status dems-backup dems-backup-log."

      - alert: DemsServerProblem
        expr: >-
          dems_frontend_server_problem{code=~"rolled_back|sales_stopped|backups_short|mail_failing|mail_paused|sign_in_budget_spent|token_ending|certificate_ending|certificate_expired|cannot_join|version_differs|two_servers|crash_loop|requests_failing|repeated_outages"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports the problem {{ $labels.code }}; see demsctl cluster status."

      - alert: DemsServerProblem
        expr: dems_frontend_server_problem{code=~"renewal_failing|ca_expiring|token_expired|visitors_limited|cannot_restart|keys_differ|duplicate_id|account_key_stale"} == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports the problem {{ $labels.code }}; see demsctl cluster status."
