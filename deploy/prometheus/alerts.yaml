groups:
  - name: event2ledger
    rules:
      - alert: E2lDown
        expr: up{job=~"e2l-peer|e2l-collector|e2l-portal"} == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "It does not answer. See its log, and run e2l doctor."
      - alert: E2lPeerUnhealthy
        expr: e2l_peer_healthy == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The peer cannot bring events to the ledger. Run e2l status peer."
      - alert: E2lLedgerStandsStill
        expr: e2l_peer_standstill_seconds > 30
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Events wait, and no block becomes final. Run e2l status peers."
      - alert: E2lPeerAlarm
        expr: e2l_peer_alarms > 0
        for: 2m
        annotations:
          summary: "The peer has an alarm. Look its code up in docs/how-to/alarms.md."
      - alert: E2lDamageNotRepaired
        expr: e2l_peer_incidents_open > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The peer has found damage, and has not repaired it. Run e2l status incidents."
      - alert: E2lCollectorUnhealthy
        expr: e2l_collector_healthy == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The collector cannot record everything. Run e2l-collector health."
      - alert: E2lCollectorLags
        expr: e2l_collector_lag_seconds > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Events wait in the spool. Check the way to the peers with e2l doctor."
      - alert: E2lGapRecorded
        expr: increase(e2l_collector_gaps_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Events may be missing, so usage is a range. Run e2l status collectors."
      - alert: E2lQuotaRunsOut
        expr: e2l_collector_quota_used_ratio > 0.4
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Throttling begins at half of the quota. Raise actor_daily_bytes."
      - alert: E2lCertificateExpires
        expr: '{__name__=~"e2l_(peer|collector|portal)_certificate_expiry_timestamp_seconds"} - time() < 30 * 86400'
        labels: { severity: warning }
        annotations:
          summary: "Its certificate ends within 30 days. See docs/how-to/renew.md."
      - alert: E2lPortalUnhealthy
        expr: e2l_portal_healthy == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The portal cannot read the ledger or take a backup. See its log."
      - alert: E2lMonthEndOverdue
        expr: e2l_portal_overdue_customers > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Customers lack last month's bill. Run e2l statement draft --all."
      - alert: E2lDeliveriesFail
        expr: e2l_portal_failing_deliveries > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Mails or webhooks are not delivered. Run e2l portal outbox."
      - alert: E2lStampOverdue
        expr: e2l_portal_stamp_overdue > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "No time stamp for over a day. After seven, bills lose their proof. Run e2l doctor."
