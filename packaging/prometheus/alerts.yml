# Alerts for clusters of pasc. Scrape each cluster as a job of its own, with a name that begins with `pasc`.
# Each `runbook` names the entry of the manual that says what to do.
groups:
  - name: pasc
    rules:
      - alert: PascNoQuorum
        # `up` counts the nodes that do not answer, too.
        expr: 2 * sum by (job) (pasc_ready or on (job, instance) 0 * up{job=~"pasc.*"}) <= count by (job) (up{job=~"pasc.*"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No majority of {{ $labels.job }} is ready. `pasc status` says why."
          runbook: docs/operating/recovery.md#no-quorum
      - alert: PascNodeDown
        expr: up{job=~"pasc.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          runbook: docs/operating/recovery.md#a-member-is-down
      - alert: PascNodeNotReady
        expr: pasc_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot serve. Its /ready says why."
          runbook: docs/operating/recovery.md#a-member-is-not-ready
      - alert: PascCorruption
        # A start from outside resets the counter, and may find damage before the first scrape.
        expr: >-
          increase(pasc_corruptions_total[1h]) > 0 or pasc_corruptions_total > 0
          and on (job, instance) pasc_uptime_seconds < 3600
          and on (job, instance) sum by (job, instance) (pasc_restarts_total) == 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has found corruption ({{ $labels.place }}). Check its hardware."
          runbook: docs/operating/recovery.md#corruption-and-faulty-hardware
      - alert: PascNotScrubbing
        expr: time() - pasc_last_scrub_timestamp_seconds{part="state"} > 3600
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has not checked all of its state for an hour."
          runbook: docs/operating/recovery.md#overload
      - alert: PascHardwareFaulty
        expr: pasc_hardware_faulty == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} keeps having hardware faults. Replace the machine."
          runbook: docs/operating/recovery.md#corruption-and-faulty-hardware
      - alert: PascOutOfMemory
        expr: increase(pasc_memory_refusals_total[15m]) > 0 or increase(pasc_restarts_total{cause="memory"}[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has run out of memory. Raise its limit, or store less."
          runbook: docs/operating/recovery.md#out-of-memory
      - alert: PascDiskFull
        expr: pasc_disk_full == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has a full disk. Make room."
          runbook: docs/operating/recovery.md#a-full-disk
      - alert: PascBusy
        expr: rate(pasc_busy_seconds_total[15m]) > 0.02
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is often too busy to answer. Look for large requests, and for other load."
          runbook: docs/operating/recovery.md#overload
      - alert: PascEnvironment
        expr: increase(pasc_environment_errors_total[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot resolve a name or accept connections. Its log says which."
          runbook: docs/operating/recovery.md#members-cannot-reach-each-other
      - alert: PascBug
        expr: increase(pasc_restarts_total{cause="bug"}[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} was ended twice by the same input. Its log names the handler; please report it."
          runbook: docs/operating/recovery.md#a-node-restarts-by-itself
      - alert: PascRestarted
        expr: increase(pasc_restarts_total{cause=~"hang|crash"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has restarted after a {{ $labels.cause }}."
          runbook: docs/operating/recovery.md#a-node-restarts-by-itself
      - alert: PascProgramErrors
        expr: increase(pasc_alarms_total[15m]) > 0 or increase(pasc_runtime_errors_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has logged errors."
          runbook: docs/operating/recovery.md#calls-fail
      - alert: PascLinkDown
        expr: pasc_link_connected == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $labels.node }}."
          runbook: docs/operating/recovery.md#members-cannot-reach-each-other
      - alert: PascPeerRefused
        expr: increase(pasc_refused_links_total[15m]) > 0 or increase(pasc_tls_refusals_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has refused a connection for its identity or certificate. Its log says whose."
          runbook: docs/operating/recovery.md#a-peer-is-refused
      - alert: PascSlowDisk
        expr: histogram_quantile(0.99, rate(pasc_sync_duration_seconds_bucket[5m])) > 0.3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Syncs on {{ $labels.instance }} take more than 0.3 s."
          runbook: docs/operating/recovery.md#slow-disks-and-frequent-elections
      - alert: PascFrequentElections
        expr: max by (job) (increase(pasc_program_elections_total[15m])) > 10
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} keeps electing leaders. Check its disks and network."
          runbook: docs/operating/recovery.md#slow-disks-and-frequent-elections
      - alert: PascCertificateExpires
        expr: pasc_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: { severity: warning }
        annotations:
          summary: "A certificate in {{ $labels.file }} on {{ $labels.instance }} expires within 30 days."
          runbook: docs/operating/recovery.md#certificates
  - name: pasc-services
    rules:
      - alert: PascCallsFail
        expr: sum by (job, route) (rate(pasc_http_call_errors_total{code=~"422|5.."}[5m])) > 0.05 * sum by (job, route) (rate(pasc_http_calls_total[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "More than 5 % of the calls of {{ $labels.route }} fail."
          runbook: docs/operating/recovery.md#calls-fail
      - alert: PascCallsSlow
        expr: histogram_quantile(0.99, sum by (job, route, le) (rate(pasc_http_call_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Calls of {{ $labels.route }} take more than a second."
          runbook: docs/operating/recovery.md#overload
      - alert: PascStateNearLimit
        expr: pasc_program_service_state_bytes > 0.8 * pasc_program_service_state_limit_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The state of {{ $labels.job }} takes over 80 % of what `state_words` and the memory limit allow. Raise the lower of the two, or delete data."
          runbook: docs/operating/recovery.md#out-of-memory
      - alert: PascTimersFail
        expr: pasc_program_service_backlog{key="failed_timers"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Timers of {{ $labels.job }} keep failing. `pasc status` names them."
          runbook: docs/operating/recovery.md#a-timer-keeps-failing
      - alert: PascBacklog
        expr: pasc_program_service_backlog{key=~"calls|due_timers|own_messages"} > 1000 or pasc_program_service_unacknowledged > 500
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} is behind with {{ $labels.key }}."
          runbook: docs/operating/recovery.md#a-full-mailbox-or-a-backlog
      - alert: PascMailboxFull
        expr: pasc_program_service_full_queues > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} refuses calls, because a mailbox is full. Check its worker."
          runbook: docs/operating/recovery.md#a-full-mailbox-or-a-backlog
      - alert: PascClockSkew
        expr: abs(pasc_program_service_clock_skew_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the service's time."
          runbook: docs/operating/recovery.md#wrong-clocks
      - alert: PascDeployPending
        expr: pasc_program_waits_for_upgrade == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a version that is not active. `pasc status` says if it was aborted."
          runbook: docs/operating/recovery.md#a-deploy-waits
