# Alerts for the entities, services and nodes of chartmesh. Name this file under `rule_files` of Prometheus.
#
# Each node that serves a kind reports the numbers of the whole store, so the rules take the maximum
# of the nodes. Only the metrics of steps and services are each node's own, and are summed.
# `job` keeps clusters apart.
groups:
  - name: chartmesh
    rules:
      - alert: ChartmeshEntitiesHalted
        expr: max by (job, entity) (chartmesh_entity_halted) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | printf "%.0f" }} {{ $labels.entity }} are halted'
          description: "See the causes with `chartmesh doctor`, remove them, then use `chartmesh retry`."

      - alert: ChartmeshEntitiesUnreadable
        expr: max by (job, entity) (chartmesh_entity_unreadable) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | printf "%.0f" }} {{ $labels.entity }} do not fit their machine'
          description: "See why with `chartmesh doctor`. Correct the migration, or roll back."

      - alert: ChartmeshKeysBlocked
        expr: max by (job, entity) (chartmesh_queue_blocked) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | printf "%.0f" }} keys of {{ $labels.entity }} are blocked'
          description: "See their errors with `chartmesh doctor`, remove the causes, then use `chartmesh resume`."

      - alert: ChartmeshDeadLetters
        expr: max by (job, entity) (chartmesh_entity_dead_letters) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.entity }} have refused {{ $value | printf "%.0f" }} messages'
          description: "The store keeps them for at least two weeks. Remove the cause, and send them again."

      - alert: ChartmeshDelaysLate
        expr: max by (job, entity) (chartmesh_entity_late) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | printf "%.0f" }} {{ $labels.entity }} have a late delay or message'
          description: "The nodes do not keep up, or a post names a wrong cluster: see `chartmesh doctor`."

      - alert: ChartmeshEntitiesStuck
        expr: max by (job, entity, state) (chartmesh_entity_stuck) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | printf "%.0f" }} {{ $labels.entity }} are stuck in {{ $labels.state }}'
          description: "They are there for longer than `meta.stuckAfterMs` of the state."

      # The Collector of OpenTelemetry adds the unit to the name, and the exporter for Node.js does not.
      - alert: ChartmeshFeedLagging
        expr: max by (job, entity, feed) (chartmesh_feed_lag or chartmesh_feed_lag_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The feed {{ $labels.feed }} of {{ $labels.entity }} is {{ $value | humanizeDuration }} behind"
          description: "Its handler fails or is too slow, or no node consumes the feed."

      - alert: ChartmeshOldVersions
        expr: max by (job, entity) (chartmesh_entity_outdated) > 0
        for: 1d
        labels: { severity: info }
        annotations:
          summary: '{{ $value | printf "%.0f" }} {{ $labels.entity }} have an old version'
          description: "Run `chartmesh migrate MODULE` before you remove their migration."

      # The nodes of the other kinds in the same store report these.
      - alert: ChartmeshEntitiesUnserved
        expr: max by (job, entity) (chartmesh_entity_unserved) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'No node serves {{ $value | printf "%.0f" }} {{ $labels.entity }}'
          description: "Their delays and messages wait. Start a node with this kind."

      # While no node gets numbers from the store, the rules above see old ones or none.
      - alert: ChartmeshEntitiesUncounted
        expr: min by (job, entity) (chartmesh_entity_uncounted) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No node can count {{ $labels.entity }}"
          description: "Their store is away or too slow, or their nodes have stopped: see `chartmesh doctor`."

      # A counter appears with its first failures, which `increase` misses, so a new one counts in full.
      - alert: ChartmeshStepsFailed
        expr: |
          sum by (job, entity, step) (
            (
              chartmesh_step_failures_total{outcome="final"}
              unless last_over_time(chartmesh_step_failures_total{outcome="final"}[1d] offset 15m)
            )
            or increase(chartmesh_step_failures_total{outcome="final"}[15m])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: "The step {{ $labels.step }} of {{ $labels.entity }} has failed its last attempt"
          description: "See the causes with `chartmesh ls entities KIND --failed`, or with `--halted`. Remove them, then use `chartmesh retry` with that flag."

      # A wait is measured when it ends, so a paused limit raises this alert only after `resume`.
      - alert: ChartmeshStepsWaiting
        expr: |
          sum by (job, entity, step) (
            rate(chartmesh_step_wait_sum[15m]) or rate(chartmesh_step_wait_seconds_sum[15m])
          ) / sum by (job, entity, step) (
            rate(chartmesh_step_wait_count[15m]) or rate(chartmesh_step_wait_seconds_count[15m])
          ) > 900
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The step {{ $labels.step }} of {{ $labels.entity }} waits {{ $value | humanizeDuration }} for a permit, on average"
          description: "See `chartmesh ls limits`. Raise the limit, or add workers if it has `perNode`."

      # A `ServiceError` has no `error_type`. A call that its own caller has aborted is not a failure.
      - alert: ChartmeshServiceFailing
        expr: |
          sum by (job, rpc_method) (
            rate(rpc_client_call_duration_count{rpc_system_name="chartmesh", error_type!~"|cancelled"}[5m])
            or rate(rpc_client_call_duration_seconds_count{rpc_system_name="chartmesh", error_type!~"|cancelled"}[5m])
          ) / sum by (job, rpc_method) (
            rate(rpc_client_call_duration_count{rpc_system_name="chartmesh"}[5m])
            or rate(rpc_client_call_duration_seconds_count{rpc_system_name="chartmesh"}[5m])
          ) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls of {{ $labels.rpc_method }} fail"
          description: "See `chartmesh doctor`. Start the service, add replicas, or fix its bug. `_OTHER` is a method that the caller has never reached."

      # Callers skip a broken replica, so it fails too few of their calls for the rule above. On a
      # replica, a call that ends as `busy`, `timeout` or `no_actor` has never started.
      - alert: ChartmeshServiceReplicaFailing
        expr: |
          sum by (job, instance, rpc_method) (
            rate(rpc_server_call_duration_count{rpc_system_name="chartmesh", error_type!~"|busy|timeout|no_actor"}[5m])
            or rate(rpc_server_call_duration_seconds_count{rpc_system_name="chartmesh", error_type!~"|busy|timeout|no_actor"}[5m])
          ) / sum by (job, instance, rpc_method) (
            rate(rpc_server_call_duration_count{rpc_system_name="chartmesh"}[5m])
            or rate(rpc_server_call_duration_seconds_count{rpc_system_name="chartmesh"}[5m])
          ) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Most calls of {{ $labels.rpc_method }} fail on {{ $labels.instance }}"
          description: "See its last bug with `chartmesh doctor`. Fix the cause, or roll back."

      - alert: ChartmeshServiceOverloaded
        expr: |
          sum by (job, instance, rpc_method) (
            rate(rpc_server_call_duration_count{rpc_system_name="chartmesh", error_type=~"busy|timeout"}[5m])
            or rate(rpc_server_call_duration_seconds_count{rpc_system_name="chartmesh", error_type=~"busy|timeout"}[5m])
          ) / sum by (job, instance, rpc_method) (
            rate(rpc_server_call_duration_count{rpc_system_name="chartmesh"}[5m])
            or rate(rpc_server_call_duration_seconds_count{rpc_system_name="chartmesh"}[5m])
          ) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls of {{ $labels.rpc_method }} cannot start on {{ $labels.instance }}"
          description: "See `chartmesh doctor`. Add replicas, or check what the method waits for."

      # A peer that stops gracefully goes to another state. The metric does not name the peer, so
      # three peers that crash once each also count. A series begins at the first loss, and
      # `increase` misses its first value, so the second half covers a series that is new, on a
      # node that has reported before. It cannot test `up`, which pushed metrics do not have.
      - alert: ChartmeshPeerFlapping
        expr: |
          max by (job) (
            increase(chartmesh_peer_transitions_total{from="connected", to="disconnected.waiting"}[5m]) >= 3
            or (
              chartmesh_peer_transitions_total{from="connected", to="disconnected.waiting"} >= 3
              unless chartmesh_peer_transitions_total offset 5m
              and on (job, instance) {__name__=~"chartmesh_.+"} offset 5m
            )
          )
        labels: { severity: warning }
        annotations:
          summary: 'A node has lost peers {{ $value | printf "%.0f" }} times within five minutes'
          description: "See which peer flaps, and why, with `chartmesh doctor`. If it names none, several peers were lost once each."
