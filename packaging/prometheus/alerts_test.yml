# promtool test rules packaging/prometheus/alerts_test.yml
rule_files: [alerts.yml]
tests:
  # One node is down from the start. After ten minutes, a second one is not ready.
  - input_series:
      - { series: 'up{job="pasc", instance="zk1"}', values: 1x20 }
      - { series: 'up{job="pasc", instance="zk2"}', values: 1x20 }
      - { series: 'up{job="pasc", instance="zk3"}', values: 0x20 }
      - { series: 'pasc_ready{job="pasc", instance="zk1"}', values: 1x20 }
      - { series: 'pasc_ready{job="pasc", instance="zk2"}', values: 1x9 0x10 }
    interval: 1m
    alert_rule_test:
      - { eval_time: 9m, alertname: PascNoQuorum, exp_alerts: [] }
      - eval_time: 12m
        alertname: PascNoQuorum
        exp_alerts:
          - exp_labels: { job: pasc, severity: critical }
            exp_annotations:
              summary: "No majority of pasc is ready. `pasc status` says why."
              runbook: docs/operating/recovery.md#no-quorum
  # No node answers.
  - input_series:
      - { series: 'up{job="pasc", instance="zk1"}', values: 0x5 }
    interval: 1m
    alert_rule_test:
      - eval_time: 2m
        alertname: PascNoQuorum
        exp_alerts:
          - exp_labels: { job: pasc, severity: critical }
            exp_annotations:
              summary: "No majority of pasc is ready. `pasc status` says why."
              runbook: docs/operating/recovery.md#no-quorum
  - input_series:
      - { series: 'pasc_corruptions_total{job="pasc", instance="zk1", place="memory"}', values: 0x4 1x5 }
    interval: 1m
    alert_rule_test:
      - { eval_time: 4m, alertname: PascCorruption, exp_alerts: [] }
      - eval_time: 6m
        alertname: PascCorruption
        exp_alerts:
          - exp_labels: { job: pasc, instance: zk1, place: memory, severity: critical }
            exp_annotations:
              summary: "zk1 has found corruption (memory). Check its hardware."
              runbook: docs/operating/recovery.md#corruption-and-faulty-hardware
  # A node is started again after an earlier repair, and at once finds another damaged file.
  - input_series:
      - { series: 'pasc_corruptions_total{job="pasc", instance="zk1", place="disk"}', values: 1x10 }
      - { series: 'pasc_uptime_seconds{job="pasc", instance="zk1"}', values: 9000+60x4 10+60x5 }
      - { series: 'pasc_restarts_total{job="pasc", instance="zk1", cause="trap"}', values: 0x10 }
    interval: 1m
    alert_rule_test:
      - { eval_time: 4m, alertname: PascCorruption, exp_alerts: [] }
      - eval_time: 6m
        alertname: PascCorruption
        exp_alerts:
          - exp_labels: { job: pasc, instance: zk1, place: disk, severity: critical }
            exp_annotations:
              summary: "zk1 has found corruption (disk). Check its hardware."
              runbook: docs/operating/recovery.md#corruption-and-faulty-hardware
  # A lack of memory does not blame the hardware.
  - input_series:
      - { series: 'pasc_restarts_total{job="pasc", instance="zk1", cause="memory"}', values: 0x4 1x5 }
    interval: 1m
    alert_rule_test:
      - { eval_time: 6m, alertname: PascRestarted, exp_alerts: [] }
      - eval_time: 6m
        alertname: PascOutOfMemory
        exp_alerts:
          - exp_labels: { job: pasc, instance: zk1, cause: memory, severity: critical }
            exp_annotations:
              summary: "zk1 has run out of memory. Raise its limit, or store less."
              runbook: docs/operating/recovery.md#out-of-memory
  # A tenth of one route's calls fail. Invalid requests to the other are the callers' fault.
  - input_series:
      - { series: 'pasc_http_calls_total{job="shop", route="Buy"}', values: 0+100x20 }
      - { series: 'pasc_http_calls_total{job="shop", route="Show"}', values: 0+100x20 }
      - { series: 'pasc_http_call_errors_total{job="shop", route="Buy", code="422"}', values: 0+10x20 }
      - { series: 'pasc_http_call_errors_total{job="shop", route="Show", code="400"}', values: 0+10x20 }
    interval: 1m
    alert_rule_test:
      - eval_time: 15m
        alertname: PascCallsFail
        exp_alerts:
          - exp_labels: { job: shop, route: Buy, severity: warning }
            exp_annotations:
              summary: "More than 5 % of the calls of Buy fail."
              runbook: docs/operating/recovery.md#calls-fail
