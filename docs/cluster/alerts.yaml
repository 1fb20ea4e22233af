# Alert rules for Prometheus. Each says what to do. Put the file under rule_files of
# prometheus.yml, and call the scrape job raygo, as 'raygo metrics --access' does.
groups:
  - name: raygo
    rules:
      - alert: RaygoPeerNotScraped
        expr: up{job="raygo"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape the peer at {{ $labels.instance }}."
          description: >-
            The peer has stopped, or its port or token has changed. On its machine, 'raygo status' shows whether it is
            running, and 'raygo metrics --access' prints the port and the token file.

      - alert: RaygoPeersOutOfReach
        expr: max by (state) (raygo_peers{state=~"UNREACHABLE|DEAD"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} peer(s) are {{ $labels.state }}."
          description: >-
            'raygo list nodes' shows which peers. Their tasks are retried elsewhere. Check that each machine is up and
            its port is reachable, with 'raygo-peer doctor' on that machine. A dead peer stays listed for ten minutes.

      - alert: RaygoTasksStandStill
        expr: >-
          sum(raygo_tasks{state="PENDING_NODE_ASSIGNMENT"}) > 0
          and sum(raygo_tasks{state=~"RUNNING|RUNNING_IN_GET|RUNNING_IN_WAIT"}) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} task(s) are waiting for resources, and none is running."
          description: >-
            'raygo status' shows which requested resources no peer has, and 'raygo explain TASK' shows why a task is
            waiting. Start a peer with those resources, or reduce the request.

      - alert: RaygoTasksFail
        expr: >-
          sum by (function) (rate(raygo_task_attempts_total{outcome="failed"}[10m]))
          / sum by (function) (rate(raygo_task_attempts_total[10m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the attempts of {{ $labels.function }} fail."
          description: >-
            'raygo list tasks --filter state=FAILED --detail' shows the errors, and 'raygo logs TASK' shows a task's
            output. 'raygo replay TASK' reruns a task locally.

      - alert: RaygoOutOfMemory
        expr: increase(raygo_memory_kills_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} worker(s) were killed at {{ $labels.instance }}, because the machine was low on memory."
          description: >-
            The tasks are retried. Declare how much memory tasks need (memory= in Python, raygo.Memory in Go), so that
            fewer run at once. 'raygo memory' shows what is using memory.

      - alert: RaygoStoreFull
        expr: raygo_object_store_waiting > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} value(s) are waiting for free space in the object store of {{ $labels.instance }}."
          description: >-
            'raygo memory' shows which functions created the objects. Release unused refs, enable spilling with
            --spill-dir, or raise --object-store-memory.

      - alert: RaygoDiskNearlyFull
        expr: raygo_machine_disk_used_bytes / raygo_machine_disk_size_bytes > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The spill disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full."
          description: >-
            Spilling stops at 95 %, and new values then wait for free memory. Free disk space, or point --spill-dir at
            another disk.

      - alert: RaygoWritesFail
        expr: raygo_disk_writes_failing > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its data directory."
          description: >-
            Detached jobs and actors may be blocked. 'raygo status' shows which writes fail. Free disk space, and the
            peer retries them automatically.

      - alert: RaygoCertificateEnds
        expr: raygo_member_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: >-
            Renewal needs the cluster key. Run 'raygo cluster renew --cluster-key FILE' on any member.

      - alert: RaygoPeerUnhealthy
        expr: raygo_unhealthy > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot run the tasks of a job."
          description: >-
            For example, its workers do not start or lack a module. Other peers run the tasks instead. 'raygo status'
            shows the reason.

      - alert: RaygoProgramsHeldBack
        expr: raygo_programs_held_back > 0
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} process(es) at {{ $labels.instance }} are blocked from submitting calls."
          description: >-
            Their job has reached its limit of unfinished calls. This is normal backpressure as long as tasks keep
            finishing. To submit faster, add peers or raise --max-tasks.

      - alert: RaygoSpansDropped
        expr: rate(raygo_spans_dropped_total[10m]) > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} is dropping task spans: {{ $labels.reason }}."
          description: >-
            If the reason is 'collector', check the collector at OTEL_EXPORTER_OTLP_ENDPOINT; the peer's log shows its
            response. If the reason is 'full', sample fewer traces with OTEL_TRACES_SAMPLER=parentbased_traceidratio and
            OTEL_TRACES_SAMPLER_ARG=0.1.
