# For `promtool test rules`. In each case two nodes report the same orders, and the carts are well.
rule_files: [../../prometheus/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: 'chartmesh_entity_halted{job="shop", instance="a", entity="orders"}'
        values: 522x5
      - series: 'chartmesh_entity_halted{job="shop", instance="b", entity="orders"}'
        values: 522x5
      - series: 'chartmesh_entity_halted{job="shop", instance="a", entity="carts"}'
        values: 0x5
    alert_rule_test:
      - { alertname: ChartmeshEntitiesHalted, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshEntitiesHalted
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, severity: critical }
            exp_annotations:
              summary: 522 orders are halted
              description: "See the causes with `chartmesh doctor`, remove them, then use `chartmesh retry`."
  - interval: 1m
    input_series:
      - series: 'chartmesh_entity_unreadable{job="shop", instance="a", entity="orders"}'
        values: 7x5
      - series: 'chartmesh_entity_unreadable{job="shop", instance="b", entity="orders"}'
        values: 7x5
      - series: 'chartmesh_entity_unreadable{job="shop", instance="a", entity="carts"}'
        values: 0x5
    alert_rule_test:
      - { alertname: ChartmeshEntitiesUnreadable, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshEntitiesUnreadable
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, severity: critical }
            exp_annotations:
              summary: 7 orders do not fit their machine
              description: "See why with `chartmesh doctor`. Correct the migration, or roll back."
  - interval: 1m
    input_series:
      - series: 'chartmesh_queue_blocked{job="shop", instance="a", entity="hooks.queue"}'
        values: 3x5
      - series: 'chartmesh_queue_blocked{job="shop", instance="b", entity="hooks.queue"}'
        values: 3x5
      - series: 'chartmesh_queue_blocked{job="shop", instance="a", entity="mails.queue"}'
        values: 0x5
    alert_rule_test:
      - { alertname: ChartmeshKeysBlocked, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshKeysBlocked
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: shop, entity: hooks.queue, severity: critical }
            exp_annotations:
              summary: 3 keys of hooks.queue are blocked
              description: "See their errors with `chartmesh doctor`, remove the causes, then use `chartmesh resume`."
  - interval: 1m
    input_series:
      - series: 'chartmesh_entity_dead_letters{job="shop", instance="a", entity="orders"}'
        values: 3x5
      - series: 'chartmesh_entity_dead_letters{job="shop", instance="b", entity="orders"}'
        values: 3x5
      - series: 'chartmesh_entity_dead_letters{job="shop", instance="a", entity="carts"}'
        values: 0x5
    alert_rule_test:
      - { alertname: ChartmeshDeadLetters, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshDeadLetters
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, severity: warning }
            exp_annotations:
              summary: orders have refused 3 messages
              description: "The store keeps them for at least two weeks. Remove the cause, and send them again."
  - interval: 1m
    input_series:
      - series: 'chartmesh_entity_late{job="shop", instance="a", entity="orders"}'
        values: 40x5
      - series: 'chartmesh_entity_late{job="shop", instance="b", entity="orders"}'
        values: 40x5
      - series: 'chartmesh_entity_late{job="shop", instance="a", entity="carts"}'
        values: 0x5
    alert_rule_test:
      - { alertname: ChartmeshDelaysLate, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshDelaysLate
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, severity: warning }
            exp_annotations:
              summary: 40 orders have a late delay or message
              description: "The nodes do not keep up, or a post names a wrong cluster: see `chartmesh doctor`."
  - interval: 1m
    input_series:
      - series: 'chartmesh_entity_stuck{job="shop", instance="a", entity="orders", state="packing"}'
        values: 9x5
      - series: 'chartmesh_entity_stuck{job="shop", instance="b", entity="orders", state="packing"}'
        values: 9x5
      - series: 'chartmesh_entity_stuck{job="shop", instance="a", entity="carts", state="packing"}'
        values: 0x5
    alert_rule_test:
      - { alertname: ChartmeshEntitiesStuck, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshEntitiesStuck
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, state: packing, severity: warning }
            exp_annotations:
              summary: 9 orders are stuck in packing
              description: "They are there for longer than `meta.stuckAfterMs` of the state."
  - interval: 1m
    input_series:
      - series: 'chartmesh_feed_lag{job="shop", instance="a", entity="orders", feed="mail"}'
        values: 600x5
      - series: 'chartmesh_feed_lag{job="shop", instance="b", entity="orders", feed="mail"}'
        values: 600x5
      - series: 'chartmesh_feed_lag{job="shop", instance="a", entity="carts", feed="mail"}'
        values: 300x5
    alert_rule_test:
      - { alertname: ChartmeshFeedLagging, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshFeedLagging
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, feed: mail, severity: warning }
            exp_annotations:
              summary: The feed mail of orders is 10m 0s behind
              description: "Its handler fails or is too slow, or no node consumes the feed."
  - interval: 1m
    input_series:
      - series: 'chartmesh_entity_outdated{job="shop", instance="a", entity="orders"}'
        values: 1000000x1440
      - series: 'chartmesh_entity_outdated{job="shop", instance="b", entity="orders"}'
        values: 1000000x1440
      - series: 'chartmesh_entity_outdated{job="shop", instance="a", entity="carts"}'
        values: 0x1440
    alert_rule_test:
      - { alertname: ChartmeshOldVersions, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshOldVersions
        eval_time: 1d
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, severity: info }
            exp_annotations:
              summary: 1000000 orders have an old version
              description: "Run `chartmesh migrate MODULE` before you remove their migration."
  - interval: 1m
    input_series:
      - series: 'chartmesh_entity_unserved{job="shop", instance="a", entity="orders"}'
        values: 522x5
      - series: 'chartmesh_entity_unserved{job="shop", instance="b", entity="orders"}'
        values: 522x5
      - series: 'chartmesh_entity_unserved{job="shop", instance="a", entity="carts"}'
        values: 0x5
    alert_rule_test:
      - { alertname: ChartmeshEntitiesUnserved, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshEntitiesUnserved
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, severity: critical }
            exp_annotations:
              summary: No node serves 522 orders
              description: "Their delays and messages wait. Start a node with this kind."
  - interval: 1m
    input_series:
      - series: 'chartmesh_entity_uncounted{job="shop", instance="a", entity="orders"}'
        values: 1x5
      - series: 'chartmesh_entity_uncounted{job="shop", instance="b", entity="orders"}'
        values: 1x5
      - series: 'chartmesh_entity_uncounted{job="shop", instance="a", entity="carts"}'
        values: 0x5
      - series: 'chartmesh_entity_uncounted{job="shop", instance="b", entity="carts"}'
        values: 1x5
    alert_rule_test:
      - { alertname: ChartmeshEntitiesUncounted, eval_time: 0m, exp_alerts: [] }
      - alertname: ChartmeshEntitiesUncounted
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, severity: critical }
            exp_annotations:
              summary: No node can count orders
              description: "Their store is away or too slow, or their nodes have stopped: see `chartmesh doctor`."
  # The first failures come at once, scrapes fail for ten minutes, and a further job fails later.
  - interval: 1m
    input_series:
      - series: 'chartmesh_step_failures_total{job="shop", instance="a", entity="orders", step="pay", outcome="final"}'
        values: _x5 50x19 _x10 50x24 51x20
      - series: 'chartmesh_step_failures_total{job="shop", instance="b", entity="orders", step="pay", outcome="final"}'
        values: _x5 3x75
      - series: 'chartmesh_step_failures_total{job="shop", instance="a", entity="carts", step="pay", outcome="retried"}'
        values: 0+9x80
    alert_rule_test:
      - { alertname: ChartmeshStepsFailed, eval_time: 4m, exp_alerts: [] }
      - alertname: ChartmeshStepsFailed
        eval_time: 5m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, step: pay, severity: warning }
            exp_annotations:
              summary: The step pay of orders has failed its last attempt
              description: "See the causes with `chartmesh ls entities KIND --failed`, or with `--halted`. Remove them, then use `chartmesh retry` with that flag."
      - { alertname: ChartmeshStepsFailed, eval_time: 22m, exp_alerts: [] }
      - { alertname: ChartmeshStepsFailed, eval_time: 48m, exp_alerts: [] }
      - alertname: ChartmeshStepsFailed
        eval_time: 61m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, step: pay, severity: warning }
            exp_annotations:
              summary: The step pay of orders has failed its last attempt
              description: "See the causes with `chartmesh ls entities KIND --failed`, or with `--halted`. Remove them, then use `chartmesh retry` with that flag."
      - { alertname: ChartmeshStepsFailed, eval_time: 78m, exp_alerts: [] }
  # The node b reports through the Collector, which adds the unit.
  - interval: 1m
    input_series:
      - series: 'chartmesh_step_wait_sum{job="shop", instance="a", entity="orders", step="pay"}'
        values: 0+600x30
      - series: 'chartmesh_step_wait_count{job="shop", instance="a", entity="orders", step="pay"}'
        values: 0+1x30
      - series: 'chartmesh_step_wait_seconds_sum{job="shop", instance="b", entity="orders", step="pay"}'
        values: 0+1801x30
      - series: 'chartmesh_step_wait_seconds_count{job="shop", instance="b", entity="orders", step="pay"}'
        values: 0+1x30
      - series: 'chartmesh_step_wait_sum{job="shop", instance="a", entity="carts", step="pay"}'
        values: 0+8000x30
      - series: 'chartmesh_step_wait_count{job="shop", instance="a", entity="carts", step="pay"}'
        values: 0+10x30
    alert_rule_test:
      - { alertname: ChartmeshStepsWaiting, eval_time: 4m, exp_alerts: [] }
      - alertname: ChartmeshStepsWaiting
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: shop, entity: orders, step: pay, severity: warning }
            exp_annotations:
              summary: The step pay of orders waits 20m 0s for a permit, on average
              description: "See `chartmesh ls limits`. Raise the limit, or add workers if it has `perNode`."
  # Expected errors, aborted calls and the calls of other libraries raise no alert.
  - interval: 1m
    input_series:
      - series: 'rpc_client_call_duration_count{job="shop", instance="a", rpc_system_name="chartmesh", rpc_method="users/get", rpc_status_code="ok"}'
        values: 0+90x20
      - series: 'rpc_client_call_duration_seconds_count{job="shop", instance="b", rpc_system_name="chartmesh", rpc_method="users/get", rpc_status_code="timeout", error_type="timeout"}'
        values: 0+10x20
      - series: 'rpc_client_call_duration_count{job="shop", instance="a", rpc_system_name="chartmesh", rpc_method="mail/send", rpc_status_code="404"}'
        values: 0+50x20
      - series: 'rpc_client_call_duration_count{job="shop", instance="a", rpc_system_name="chartmesh", rpc_method="mail/send", rpc_status_code="cancelled", error_type="cancelled"}'
        values: 0+50x20
      - series: 'rpc_client_call_duration_count{job="shop", instance="a", rpc_system_name="grpc", rpc_method="Maps/Find", rpc_status_code="INTERNAL", error_type="INTERNAL"}'
        values: 0+50x20
      - series: 'rpc_server_call_duration_count{job="shop", instance="a", rpc_system_name="chartmesh", rpc_method="users/get", rpc_status_code="404"}'
        values: 0+900x20
      - series: 'rpc_server_call_duration_count{job="shop", instance="a", rpc_system_name="chartmesh", rpc_method="users/get", rpc_status_code="failed", error_type="failed"}'
        values: 0+10x20
      - series: 'rpc_server_call_duration_seconds_count{job="shop", instance="b", rpc_system_name="chartmesh", rpc_method="users/get", rpc_status_code="failed", error_type="failed"}'
        values: 0+10x20
    alert_rule_test:
      - { alertname: ChartmeshServiceFailing, eval_time: 4m, exp_alerts: [] }
      - alertname: ChartmeshServiceFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: shop, rpc_method: users/get, severity: warning }
            exp_annotations:
              summary: 10% of the calls of users/get fail
              description: "See `chartmesh doctor`. Start the service, add replicas, or fix its bug. `_OTHER` is a method that the caller has never reached."
      - alertname: ChartmeshServiceReplicaFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: shop, instance: b, rpc_method: users/get, severity: warning }
            exp_annotations:
              summary: Most calls of users/get fail on b
              description: "See its last bug with `chartmesh doctor`. Fix the cause, or roll back."
      - { alertname: ChartmeshServiceOverloaded, eval_time: 10m, exp_alerts: [] }
  # A replica that refuses most calls is overloaded, and not broken.
  - interval: 1m
    input_series:
      - series: 'rpc_server_call_duration_count{job="shop", instance="a", rpc_system_name="chartmesh", rpc_method="users/get", rpc_status_code="ok"}'
        values: 0+30x20
      - series: 'rpc_server_call_duration_count{job="shop", instance="a", rpc_system_name="chartmesh", rpc_method="users/get", rpc_status_code="busy", error_type="busy"}'
        values: 0+60x20
      - series: 'rpc_server_call_duration_count{job="shop", instance="a", rpc_system_name="chartmesh", rpc_method="users/get", rpc_status_code="timeout", error_type="timeout"}'
        values: 0+10x20
    alert_rule_test:
      - { alertname: ChartmeshServiceReplicaFailing, eval_time: 10m, exp_alerts: [] }
      - alertname: ChartmeshServiceOverloaded
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: shop, instance: a, rpc_method: users/get, severity: warning }
            exp_annotations:
              summary: 70% of the calls of users/get cannot start on a
              description: "See `chartmesh doctor`. Add replicas, or check what the method waits for."
  # `shop` has had a loss before, and `fresh` has not. Neither has the series `up`. `deploy` stops its
  # nodes gracefully, `twice` has too few losses, and `unseen` has old losses but was not scraped before.
  - interval: 1m
    input_series:
      - series: 'chartmesh_peer_transitions_total{job="shop", instance="a", from="connected", to="disconnected.waiting"}'
        values: 1x6 6x7
      - series: 'chartmesh_peer_transitions_total{job="shop", instance="b", from="connected", to="disconnected.waiting"}'
        values: 1x6 6x7
      - series: 'chartmesh_peer_transitions_total{job="fresh", instance="a", from="connected", to="disconnected.waiting"}'
        values: _x7 4x7
      - series: 'chartmesh_link_bytes_total{job="fresh", instance="a", direction="sent"}'
        values: 1x14
      - series: 'chartmesh_peer_transitions_total{job="deploy", instance="a", from="connected", to="disconnected.left"}'
        values: 1x6 6x7
      - series: 'chartmesh_peer_transitions_total{job="twice", instance="a", from="connected", to="disconnected.waiting"}'
        values: 1x6 3x7
      - series: 'chartmesh_peer_transitions_total{job="unseen", instance="a", from="connected", to="disconnected.waiting"}'
        values: _x7 9x7
    alert_rule_test:
      - { alertname: ChartmeshPeerFlapping, eval_time: 6m, exp_alerts: [] }
      - alertname: ChartmeshPeerFlapping
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: A node has lost peers 5 times within five minutes
              description: "See which peer flaps, and why, with `chartmesh doctor`. If it names none, several peers were lost once each."
          - exp_labels: { job: fresh, severity: warning }
            exp_annotations:
              summary: A node has lost peers 4 times within five minutes
              description: "See which peer flaps, and why, with `chartmesh doctor`. If it names none, several peers were lost once each."
      - { alertname: ChartmeshPeerFlapping, eval_time: 13m, exp_alerts: [] }
