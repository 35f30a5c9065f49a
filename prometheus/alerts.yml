# Alerts for the entities of chartmesh. Name this file under `rule_files` of Prometheus.
#
# Each node that serves a kind reports the numbers of the whole store, so the rules take the maximum
# of the nodes and never their sum. `job` keeps clusters apart.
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

      - alert: ChartmeshDeadLetters
        expr: max by (job, entity) (chartmesh_entity_dead_letters) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.entity }} have refused {{ $value | printf "%.0f" }} messages'
          description: "The store keeps them for two weeks. Remove the cause, and send them again."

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
