# promtool test rules packaging/alerts_test.yml
# Each series has one value a minute. The fault begins in minute 10.
rule_files: [alerts.yml]

tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="a"}', values: 1x9 0x30}
      - {series: 'dems_build_info{instance="a"}', values: 1x9}
      - {series: 'up{instance="not-dems"}', values: 0x40}
    alert_rule_test:
      - {alertname: DemsServerDown, eval_time: 11m, exp_alerts: []}
      - alertname: DemsServerDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a does not respond to Prometheus."}

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_ready{instance="a"}', values: 1x9 0x30}
    alert_rule_test:
      - {alertname: DemsFrontEndNotReady, eval_time: 10m, exp_alerts: []}
      - alertname: DemsFrontEndNotReady
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a cannot write; see /readyz?verbose."}

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_problems_total{instance="a",code="indeterminate"}', values: 0 0 1x7 2+1x30}
      - {series: 'dems_frontend_problems_total{instance="a",code="event_full"}', values: 0+9x40}
    alert_rule_test:
      - {alertname: DemsRequestsFail, eval_time: 8m, exp_alerts: []}
      - alertname: DemsRequestsFail
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "Requests to a keep failing."}

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_node_healthy{instance="a",node="n2"}', values: 1x9 0x30}
      - {series: 'dems_frontend_node_healthy{instance="b",node="n2"}', values: 1x9 0x30}
      - {series: 'dems_frontend_node_healthy{instance="a",node="n1"}', values: 1x40}
      - {series: 'dems_frontend_node_degraded{instance="a",node="n2"}', values: 0x9 1x30}
      - {series: 'dems_frontend_node_healthy{instance="a",node="new"}', values: 0x40}
      - {series: 'dems_frontend_node_degraded{instance="a",node="new"}', values: 0x40}
    alert_rule_test:
      - {alertname: DemsNodeNotHealthy, eval_time: 14m, exp_alerts: []}
      - alertname: DemsNodeNotHealthy
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, node: n2}
            exp_annotations: {summary: "n2 is not healthy; see demsctl cluster status."}

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_node_problem{instance="a",node="n2",code="history_missing"}', values: 0x9 1x30}
      - {series: 'dems_frontend_node_problem{instance="a",node="n2",code="low_disk"}', values: 0x40}
    alert_rule_test:
      - {alertname: DemsNodeProblem, eval_time: 14m, exp_alerts: []}
      - alertname: DemsNodeProblem
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, node: n2, code: history_missing}
            exp_annotations: {summary: "n2 has the problem history_missing; see demsctl cluster status."}

  - interval: 1m
    input_series:
      - {series: 'dems_node_incidents_total{instance="a",kind="conviction"}', values: 3x4 0x4 1x30}
      - {series: 'dems_node_incidents_total{instance="a",kind="recovery"}', values: 0+1x40}
    alert_rule_test:
      - {alertname: DemsIncident, eval_time: 9m, exp_alerts: []}
      - alertname: DemsIncident
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, kind: conviction}
            exp_annotations: {summary: "There was an incident of the kind conviction; see demsctl incidents."}

  - interval: 1m
    input_series:
      - {series: 'dems_node_incidents_total{instance="a",kind="leader-change"}', values: 0 1 2 3x6 4+1x30}
    alert_rule_test:
      - {alertname: DemsLeaderChangesOften, eval_time: 9m, exp_alerts: []}
      - alertname: DemsLeaderChangesOften
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "The leader changes often; check disks and network."}

  - interval: 1m
    input_series:
      - {series: 'dems_node_store_seconds_bucket{instance="a",le="0.16384"}', values: 0+100x9 900x30}
      - {series: 'dems_node_store_seconds_bucket{instance="a",le="0.65536"}', values: 0+100x40}
      - {series: 'dems_node_store_seconds_bucket{instance="a",le="+Inf"}', values: 0+100x40}
    alert_rule_test:
      - {alertname: DemsDiskSlow, eval_time: 15m, exp_alerts: []}
      - alertname: DemsDiskSlow
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "The disk of a is slow."}

  - interval: 1m
    input_series:
      - {series: 'dems_certificate_expiry_timestamp_seconds{instance="a",towards="servers"}', values: 1815000x40}
      - {series: 'dems_certificate_expiry_timestamp_seconds{instance="b",towards="servers"}', values: 0x40}
    alert_rule_test:
      - {alertname: DemsCertificateExpiresSoon, eval_time: 9m, exp_alerts: []}
      - alertname: DemsCertificateExpiresSoon
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, towards: servers}
            exp_annotations: {summary: "The certificate of a for servers expires within 21 days."}

  - interval: 1m
    input_series:
      - {series: 'dems_certificate_expiry_timestamp_seconds{instance="a",towards="servers"}', values: 600x40}
    alert_rule_test:
      - {alertname: DemsCertificateExpired, eval_time: 9m, exp_alerts: []}
      - alertname: DemsCertificateExpired
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, towards: servers}
            exp_annotations: {summary: "The certificate of a for servers has expired."}

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_audit_lost_total{instance="a"}', values: 0x9 4x30}
    alert_rule_test:
      - {alertname: DemsAuditLinesLost, eval_time: 9m, exp_alerts: []}
      - alertname: DemsAuditLinesLost
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "The log of a is too slow, and audit lines are lost."}

  - interval: 1m
    input_series:
      - {series: 'dems_log_lines_dropped_total{instance="a"}', values: 0x9 4x30}
    alert_rule_test:
      - {alertname: DemsLogLinesDropped, eval_time: 9m, exp_alerts: []}
      - alertname: DemsLogLinesDropped
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a drops log lines; check what reads its standard error."}

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_node_problem{instance="a",node="n1",code="history_lost"}', values: 0x9 1x30}
      - {series: 'dems_frontend_node_problem{instance="a",node="n2",code="history_lost"}', values: 0x9 1x30}
      - {series: 'dems_frontend_node_problem{instance="a",node="n2",code="history_missing"}', values: 1x40}
    alert_rule_test:
      - {alertname: DemsHistoryLost, eval_time: 9m, exp_alerts: []}
      - alertname: DemsHistoryLost
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "No node has a part of the history; see demsctl cluster status."}

  - interval: 1m
    input_series:
      - {series: 'dems_node_keys_forgotten_early_total{instance="a"}', values: 0x4 1+1x9 10x30}
      - {series: 'dems_node_key_forgotten_early_age_seconds{instance="a"}', values: 0x4 50000x4 168x35}
    alert_rule_test:
      - {alertname: DemsKeysForgottenEarly, eval_time: 9m, exp_alerts: []}
      - alertname: DemsKeysForgottenEarly
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "Idempotency keys are forgotten within an hour; a late retry is executed again."}
      - {alertname: DemsKeysForgottenEarly, eval_time: 40m, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_node_problem{instance="a",node="n3",code="rolled_back"}', values: 0x9 1x30}
      - {series: 'dems_frontend_node_problem{instance="b",node="n3",code="rolled_back"}', values: 0x9 1x30}
    alert_rule_test:
      - {alertname: DemsRolledBack, eval_time: 9m, exp_alerts: []}
      - alertname: DemsRolledBack
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, node: n3}
            exp_annotations:
              summary: "The cluster has lost acknowledged operations, and n3 keeps them; see demsctl cluster status."

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_node_problem{instance="a",node="n1",code="stuck"}', values: 0x9 1x30}
      - {series: 'dems_frontend_node_problem{instance="a",node="n2",code="broken_state"}', values: 0x9 1x30}
      # n3 was outvoted.
      - {series: 'dems_frontend_node_problem{instance="a",node="n3",code="broken_state"}', values: 1x40}
      - {series: 'dems_frontend_node_problem{instance="a",node="n3",code="history_lost"}', values: 1x40}
      - {series: 'dems_frontend_node_problem{instance="a",node="n3",code="snapshots_failing"}', values: 1x40}
      - {series: 'dems_frontend_node_healthy{instance="a",node="n3"}', values: 0x40}
    alert_rule_test:
      - {alertname: DemsNodeStuck, eval_time: 9m, exp_alerts: []}
      - {alertname: DemsBrokenState, eval_time: 9m, exp_alerts: []}
      - {alertname: DemsHistoryLost, eval_time: 9m, exp_alerts: []}
      - {alertname: DemsNodeProblem, eval_time: 4m, exp_alerts: []}
      - alertname: DemsNodeStuck
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, node: n1}
            exp_annotations:
              summary: "n1 cannot get past an entry. Keep its data directory; see demsctl cluster status."
      - alertname: DemsBrokenState
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, node: n2}
            exp_annotations:
              summary: "A bug has broken the state of n2. Sales continue until the disk is full; see demsctl cluster status."

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_commands_failed_total{instance="a"}', values: 0x9 1x30}
    alert_rule_test:
      - {alertname: DemsCommandFailed, eval_time: 9m, exp_alerts: []}
      - alertname: DemsCommandFailed
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A request failed because of a bug in DEMS. Sales continue; see demsctl incidents."
      - {alertname: DemsCommandFailed, eval_time: 30m, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'dems_backup_success_timestamp_seconds{instance="a"}', values: 60x120 7260x30}
      - {series: 'dems_backup_success_timestamp_seconds{instance="without-backups"}', values: 0x150}
    alert_rule_test:
      - {alertname: DemsBackupOverdue, eval_time: 90m, exp_alerts: []}
      - alertname: DemsBackupOverdue
        eval_time: 95m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "The backup on a has failed or is overdue; see systemctl status dems-backup dems-backup-log."
      - {alertname: DemsBackupOverdue, eval_time: 125m, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'dems_backup_success_timestamp_seconds{instance="a"}', values: 0x40}
      - {series: 'dems_frontend_server_problem{instance="a",code="backup_failing"}', values: 1x40}
      - {series: 'dems_frontend_server_problem{instance="a",code="renewal_failing"}', values: 1x40}
    alert_rule_test:
      - alertname: DemsBackupOverdue
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "The backup on a has failed or is overdue; see systemctl status dems-backup dems-backup-log."
      - {alertname: DemsServerProblem, eval_time: 25m, exp_alerts: []}
      - alertname: DemsServerProblem
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, code: renewal_failing}
            exp_annotations:
              summary: "a reports the problem renewal_failing; see demsctl cluster status."

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_alarm{instance="a"}', values: 0x9 1x30}
      - {series: 'dems_frontend_alarm{instance="b"}', values: 0x40}
    alert_rule_test:
      - {alertname: DemsAlarm, eval_time: 9m, exp_alerts: []}
      - alertname: DemsAlarm
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "DEMS needs attention. Run demsctl cluster status."}

  # One server fails in minute 5, a second in minute 10, and the last in minute 20. Another cluster stays up.
  - interval: 1m
    input_series:
      - {series: 'up{job="tickets",cluster="east",instance="a"}', values: 1x4 0x35}
      - {series: 'up{job="tickets",cluster="east",instance="b"}', values: 1x9 0x30}
      - {series: 'up{job="tickets",cluster="east",instance="c"}', values: 1x19 0x20}
      - {series: 'dems_build_info{job="tickets",cluster="east",instance="a",version="1"}', values: 1x4 stale}
      - {series: 'up{job="tickets",cluster="west",instance="d"}', values: 1x40}
      - {series: 'up{job="not-dems",instance="e"}', values: 0x40}
    alert_rule_test:
      - {alertname: DemsMostServersDown, eval_time: 10m, exp_alerts: []}
      - alertname: DemsMostServersDown
        eval_time: 11m
        exp_alerts: &east
          - exp_labels: {severity: critical, job: tickets, cluster: east}
            exp_annotations: {summary: "Most or all servers of the job tickets do not respond to Prometheus."}
      - {alertname: DemsMostServersDown, eval_time: 35m, exp_alerts: *east}
      - {alertname: DemsNeverScraped, eval_time: 35m, exp_alerts: []}

  # The job dems-typo is corrected by renaming it in minute 10.
  - interval: 1m
    input_series:
      - {series: 'up{job="dems-typo",instance="a"}', values: 0x9 stale}
      - {series: 'up{job="dems-typo",instance="b"}', values: 0x9 stale}
      - {series: 'up{job="dems-nodes",instance="a"}', values: 1x40}
      - {series: 'up{job="dems-nodes",instance="b"}', values: 0x40}
    alert_rule_test:
      - alertname: DemsNeverScraped
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, job: dems-typo}
            exp_annotations:
              summary: "Prometheus cannot scrape any target of the job dems-typo. Check the addresses, TLS and the token."
      - {alertname: DemsNeverScraped, eval_time: 11m, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_ready{instance="single"}', values: 1x9 0x30}
      - {series: 'dems_frontend_node_healthy{instance="single",node="n1"}', values: 1x9 0x30}
    alert_rule_test:
      - {alertname: DemsFrontEndNotReady, eval_time: 13m, exp_alerts: []}
      - alertname: DemsFrontEndNotReady
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, instance: single}
            exp_annotations: {summary: "single cannot write; see /readyz?verbose."}

  - interval: 1m
    input_series:
      - {series: 'dems_frontend_server_problem{instance="a",code="two_clusters"}', values: 0x9 1x30}
      - {series: 'dems_frontend_server_problem{instance="a",code="cannot_join"}', values: 0x9 1x30}
      - {series: 'dems_frontend_node_problem{instance="a",node="n2",code="low_disk"}', values: 0x9 1x30}
    alert_rule_test:
      - {alertname: DemsTwoClusters, eval_time: 9m, exp_alerts: []}
      - alertname: DemsTwoClusters
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Two sets of servers may be selling the same seats. Run demsctl cluster status immediately."}
      - alertname: DemsServerProblem
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, code: cannot_join}
            exp_annotations: {summary: "a reports the problem cannot_join; see demsctl cluster status."}
      - alertname: DemsNodeProblem
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, node: n2, code: low_disk}
            exp_annotations: {summary: "n2 has the problem low_disk; see demsctl cluster status."}

  # A server reboots for four minutes, and nothing is critical.
  - interval: 1m
    input_series:
      - {series: 'up{job="dems",instance="a"}', values: 1x40}
      - {series: 'up{job="dems",instance="b"}', values: 1x9 0x3 1x26}
      - {series: 'up{job="dems",instance="c"}', values: 1x40}
      - {series: 'dems_build_info{job="dems",instance="a"}', values: 1x40}
      - {series: 'dems_frontend_ready{job="dems",instance="a"}', values: 1x40}
      - {series: 'dems_frontend_node_healthy{job="dems",instance="a",node="n2"}', values: 1x9 0x3 1x26}
      - {series: 'dems_frontend_node_degraded{job="dems",instance="a",node="n2"}', values: 0x9 1x3 0x26}
      - {series: 'dems_frontend_node_problem{job="dems",instance="a",node="n2",code="unreachable"}', values: 0x9 1x3 0x26}
    promql_expr_test:
      - {expr: 'max_over_time(ALERTS{severity="critical",alertstate="firing"}[1h])', eval_time: 30m, exp_samples: []}

  # Service discovery drops one target of the first cluster, and all targets of the second.
  - interval: 1m
    input_series:
      - {series: 'up{job="dems",cluster="one",instance="a"}', values: 1x40}
      - {series: 'up{job="dems",cluster="one",instance="b"}', values: 1x9 stale}
      - {series: 'up{job="dems",cluster="two",instance="c"}', values: 1x9 stale}
      - {series: 'dems_build_info{job="dems",cluster="one",instance="a",version="1",goversion="2"}', values: 1x40}
      - {series: 'dems_build_info{job="dems",cluster="one",instance="b",version="1",goversion="2"}', values: 1x9 stale}
      - {series: 'dems_build_info{job="dems",cluster="two",instance="c",version="1",goversion="2"}', values: 1x9 stale}
    alert_rule_test:
      - {alertname: DemsTargetsGone, eval_time: 10m, exp_alerts: []}
      - alertname: DemsTargetsGone
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: dems, cluster: two}
            exp_annotations: {summary: "Prometheus no longer has any target of the job dems. Check its service discovery."}

  # The front end has already waited before it reports the first two. The alarm waits five minutes for the third.
  - interval: 1m
    input_series:
      - {series: 'dems_frontend_server_problem{instance="a",code="requests_failing"}', values: 0x9 1x30}
      - {series: 'dems_frontend_server_problem{instance="a",code="repeated_outages"}', values: 0x9 1x30}
      - {series: 'dems_frontend_server_problem{instance="a",code="cannot_restart"}', values: 0x9 1x30}
      - {series: 'dems_frontend_node_problem{instance="a",node="n1",code="data_deleted"}', values: 0x9 1x30}
    alert_rule_test:
      - {alertname: DemsServerProblem, eval_time: 9m, exp_alerts: []}
      - alertname: DemsServerProblem
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, code: requests_failing}
            exp_annotations: {summary: "a reports the problem requests_failing; see demsctl cluster status."}
          - exp_labels: {severity: critical, instance: a, code: repeated_outages}
            exp_annotations: {summary: "a reports the problem repeated_outages; see demsctl cluster status."}
      - alertname: DemsNodeProblem
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, node: n1, code: data_deleted}
            exp_annotations: {summary: "n1 has the problem data_deleted; see demsctl cluster status."}
