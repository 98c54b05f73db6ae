# promtool test rules alerts.test.yaml: each alert is silent for ten minutes, and then fires.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series: [{ series: 'up{job="e2l-peer"}', values: 1x9 0x20 }]
    alert_rule_test:
      - { alertname: E2lDown, eval_time: 9m }
      - alertname: E2lDown
        eval_time: 29m
        exp_alerts:
          - exp_labels: { job: e2l-peer, severity: critical }
            exp_annotations: { summary: "It does not answer. See its log, and run e2l doctor." }
  - interval: 1m
    input_series: [{ series: 'e2l_peer_healthy', values: 1x9 0x20 }]
    alert_rule_test:
      - { alertname: E2lPeerUnhealthy, eval_time: 9m }
      - alertname: E2lPeerUnhealthy
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "The peer cannot bring events to the ledger. Run e2l status peer." }
  - interval: 1m
    input_series: [{ series: 'e2l_peer_standstill_seconds', values: 30x9 90+60x20 }]
    alert_rule_test:
      - { alertname: E2lLedgerStandsStill, eval_time: 9m }
      - alertname: E2lLedgerStandsStill
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "Events wait, and no block becomes final. Run e2l status peers." }
  - interval: 1m
    input_series: [{ series: 'e2l_peer_alarms{code="storage",severity="critical"}', values: 0x9 1x20 }]
    alert_rule_test:
      - { alertname: E2lPeerAlarm, eval_time: 9m }
      - alertname: E2lPeerAlarm
        eval_time: 29m
        exp_alerts:
          - exp_labels: { code: storage, severity: critical }
            exp_annotations: { summary: "The peer has an alarm. Look its code up in docs/how-to/alarms.md." }
  - interval: 1m
    input_series: [{ series: 'e2l_peer_incidents_open', values: 0x9 1x20 }]
    alert_rule_test:
      - { alertname: E2lDamageNotRepaired, eval_time: 9m }
      - alertname: E2lDamageNotRepaired
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "The peer has found damage, and has not repaired it. Run e2l status incidents." }
  - interval: 1m
    input_series: [{ series: 'e2l_collector_healthy', values: 1x9 0x20 }]
    alert_rule_test:
      - { alertname: E2lCollectorUnhealthy, eval_time: 9m }
      - alertname: E2lCollectorUnhealthy
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "The collector cannot record everything. Run e2l-collector health." }
  - interval: 1m
    input_series: [{ series: 'e2l_collector_lag_seconds', values: 300x9 360+60x20 }]
    alert_rule_test:
      - { alertname: E2lCollectorLags, eval_time: 9m }
      - alertname: E2lCollectorLags
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "Events wait in the spool. Check the way to the peers with e2l doctor." }
  - interval: 1m
    input_series: [{ series: 'e2l_collector_gaps_total', values: 2x9 3x20 }]
    alert_rule_test:
      - { alertname: E2lGapRecorded, eval_time: 9m }
      - alertname: E2lGapRecorded
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "Events may be missing, so usage is a range. Run e2l status collectors." }
  - interval: 1m
    input_series: [{ series: 'e2l_collector_quota_used_ratio', values: 0.4x9 0.45x20 }]
    alert_rule_test:
      - { alertname: E2lQuotaRunsOut, eval_time: 9m }
      - alertname: E2lQuotaRunsOut
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "Throttling begins at half of the quota. Raise actor_daily_bytes." }
  - interval: 1m
    input_series: [{ series: 'e2l_collector_certificate_expiry_timestamp_seconds', values: 2592900x30 }]
    alert_rule_test:
      - { alertname: E2lCertificateExpires, eval_time: 9m }
      - alertname: E2lCertificateExpires
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "Its certificate ends within 30 days. See docs/how-to/renew.md." }
  - interval: 1m
    input_series: [{ series: 'e2l_portal_healthy', values: 1x9 0x20 }]
    alert_rule_test:
      - { alertname: E2lPortalUnhealthy, eval_time: 9m }
      - alertname: E2lPortalUnhealthy
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "The portal cannot read the ledger or take a backup. See its log." }
  - interval: 1m
    input_series: [{ series: 'e2l_portal_overdue_customers', values: 0x9 3x20 }]
    alert_rule_test:
      - { alertname: E2lMonthEndOverdue, eval_time: 9m }
      - alertname: E2lMonthEndOverdue
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "Customers lack last month's bill. Run e2l statement draft --all." }
  - interval: 1m
    input_series: [{ series: 'e2l_portal_failing_deliveries', values: 0x9 1x20 }]
    alert_rule_test:
      - { alertname: E2lDeliveriesFail, eval_time: 9m }
      - alertname: E2lDeliveriesFail
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "Mails or webhooks are not delivered. Run e2l portal outbox." }
  - interval: 1m
    input_series: [{ series: 'e2l_portal_stamp_overdue', values: 0x9 1x20 }]
    alert_rule_test:
      - { alertname: E2lStampOverdue, eval_time: 9m }
      - alertname: E2lStampOverdue
        eval_time: 29m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "No time stamp for over a day. After seven, bills lose their proof. Run e2l doctor." }
