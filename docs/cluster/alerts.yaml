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
          summary: "The peer at {{ $labels.instance }} does not answer Prometheus."
          description: >-
            It has ended, or its port or token is another one. 'raygo status' on its machine says whether it runs, and
            'raygo metrics --access' prints the port and the token's file.

      - alert: RaygoPeersOutOfReach
        expr: max by (state) (raygo_peers{state=~"UNREACHABLE|DEAD"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} peer(s) are {{ $labels.state }}."
          description: >-
            'raygo list nodes' names them. Their tasks are tried elsewhere. Look whether the machine is up and its port can be
            reached: 'raygo-peer doctor' there says what is in the way. A peer that ended for good is listed for ten minutes.

      - alert: RaygoTasksStandStill
        expr: >-
          sum(raygo_tasks{state="PENDING_NODE_ASSIGNMENT"}) > 0
          and sum(raygo_tasks{state=~"RUNNING|RUNNING_IN_GET|RUNNING_IN_WAIT"}) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} task(s) are waiting for resources, and none is running."
          description: >-
            'raygo status' shows what they ask for and what no peer has; 'raygo explain TASK' says why one waits. Start a peer
            that has it, or ask for less.

      - alert: RaygoTasksFail
        expr: >-
          sum by (function) (rate(raygo_task_attempts_total{outcome="failed"}[10m]))
          / sum by (function) (rate(raygo_task_attempts_total[10m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the attempts of {{ $labels.function }} fail."
          description: >-
            'raygo list tasks --filter state=FAILED --detail' has their errors, 'raygo logs TASK' what they printed, and
            'raygo replay TASK' runs one again here.

      - alert: RaygoOutOfMemory
        expr: increase(raygo_memory_kills_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} worker(s) were killed at {{ $labels.instance }}, because the machine was low on memory."
          description: >-
            Their tasks are tried again. Say with raygo.Memory what tasks need, so that fewer run at a time; 'raygo memory' shows
            what holds memory there.

      - alert: RaygoStoreFull
        expr: raygo_object_store_waiting > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} value(s) wait for room in the object store of {{ $labels.instance }}."
          description: >-
            'raygo memory' says what fills it, by function. Release refs that are not needed, let the peer write to disk
            (--spill-dir), or give it more with --object-store-memory.

      - alert: RaygoDiskNearlyFull
        expr: raygo_machine_disk_used_bytes / raygo_machine_disk_size_bytes > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk that objects go to is {{ $value | humanizePercentage }} full at {{ $labels.instance }}."
          description: >-
            Above 95 % nothing more is written, and values wait for room in memory. Make room, or name another disk with --spill-dir.

      - alert: RaygoWritesFail
        expr: raygo_disk_writes_failing > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its data directory."
          description: >-
            Detached jobs and actors may wait. 'raygo status' says what fails. Make room, and the peer catches up.

      - alert: RaygoCertificateEnds
        expr: raygo_member_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a membership that expires in {{ $value | humanizeDuration }}."
          description: >-
            Only the cluster's key renews certificates. Run 'raygo cluster renew --cluster-key FILE' on any member.

      - alert: RaygoPeerUnhealthy
        expr: raygo_unhealthy > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot run tasks of some job."
          description: >-
            Its workers do not start, or lack a module. Other peers run those tasks. raygo status has the reason.

      - alert: RaygoProgramsHeldBack
        expr: raygo_programs_held_back > 0
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} process(es) at {{ $labels.instance }} wait to make calls."
          description: >-
            Their job has as many unfinished calls as its peer takes of one. That is well while tasks end; if they should come
            faster, add peers, or raise --max-tasks.

      - alert: RaygoSpansDropped
        expr: rate(raygo_spans_dropped_total[10m]) > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} drops spans of tasks: {{ $labels.reason }}."
          description: >-
            With reason collector, look whether that of OTEL_EXPORTER_OTLP_ENDPOINT is up; the peer's log has its answer. With
            reason full, report fewer traces: OTEL_TRACES_SAMPLER=parentbased_traceidratio and OTEL_TRACES_SAMPLER_ARG=0.1.
