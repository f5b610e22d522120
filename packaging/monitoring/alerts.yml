# Alert rules for Prometheus. They expect the job `lockstep`, which scrapes the --http-port of every node.
groups:
  - name: lockstep
    rules:
      - alert: LockstepNodeDown
        expr: up{job="lockstep"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer: start it again, or see whether its disk hangs"
          runbook: "docs/operating/runbook.md#lockstepnodedown"
      - alert: LockstepCritical
        expr: lockstep_findings{severity="critical"} > 0
        for: 1m
        annotations:
          summary: "{{ $labels.kind }} at {{ $labels.instance }}: lockstep doctor says what to do"
          runbook: "docs/operating/runbook.md#lockstepcritical"
      - alert: LockstepWarning
        expr: lockstep_findings{severity="warning"} > 0
        for: 10m
        annotations:
          summary: "{{ $labels.kind }} at {{ $labels.instance }}: lockstep doctor says what to do"
          runbook: "docs/operating/runbook.md#lockstepwarning"
      - alert: LockstepManyElections
        expr: changes(lockstep_term[15m]) - changes(lockstep_successions[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} keeps electing: look for a slow disk or a gray peer"
          runbook: "docs/operating/runbook.md#lockstepmanyelections"
      - alert: LockstepRestarts
        expr: resets(lockstep_uptime_seconds[15m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting: its log says why"
          runbook: "docs/operating/runbook.md#locksteprestarts"
      - alert: LockstepSlowWrites
        expr: histogram_quantile(0.99, rate(lockstep_wal_fsync_duration_seconds_bucket[5m])) > 0.128
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "one durable write in a hundred is slow at {{ $labels.instance }}: see what else uses its disk"
          runbook: "docs/operating/runbook.md#lockstepslowwrites"
      - alert: LockstepDiskFillsUp
        expr: predict_linear(lockstep_disk_free_bytes[1h], 4 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} will be full within four hours: make room"
          runbook: "docs/operating/runbook.md#lockstepdiskfillsup"
      - alert: LockstepIndeterminateAnswers
        expr: rate(lockstep_requests_indeterminate_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "clients of {{ $labels.instance }} do not learn what became of their writes: run lockstep doctor"
          runbook: "docs/operating/runbook.md#lockstepindeterminateanswers"
      - alert: LockstepSlowClients
        expr: histogram_quantile(0.99, rate(lockstep_request_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "one {{ $labels.kind }} in a hundred is slow at {{ $labels.instance }}: see SLOWLOG GET and lockstep doctor"
          runbook: "docs/operating/runbook.md#lockstepslowclients"
      - alert: LockstepBackupIsOld
        expr: time() - max by (job) (lockstep_last_backup_timestamp_seconds) > 26 * 3600
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "no backup of {{ $labels.job }} has been saved for more than a day: run lockstep backup save"
          runbook: "docs/operating/runbook.md#lockstepbackupisold"
      - alert: LockstepFileStaysDamaged
        expr: lockstep_scrub_unrepaired_files > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot replace a damaged file: do not restart it, and run lockstep doctor"
          runbook: "docs/operating/runbook.md#lockstepfilestaysdamaged"
      - alert: LockstepScrubIsOld
        expr: time() - lockstep_scrub_last_pass_timestamp_seconds > 3 * 86400 and lockstep_uptime_seconds > 3 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not read its files back for three days: see --scrub-interval and --scrub-rate"
          runbook: "docs/operating/runbook.md#lockstepscrubisold"
