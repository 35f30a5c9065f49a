// The upper limit, on an idle machine, of each measurement that a test reports with `measure`.

/** @type {Record<string, readonly [limit: number, unit: string]>} */
export const LIMITS = {
  'join: nodeUp after start()': [300, 'ms'],
  'join: nodeUp after a late seed has started': [300, 'ms'],
  'ping: of a connected node': [100, 'ms'],
  'ping: of a connected node by its host name': [500, 'ms'],
  'ping: of a node without a connection': [1_000, 'ms'],
  'stop: nodeDown at the others': [50, 'ms'],
  'stop: with a frozen peer': [600, 'ms'],
  'kill: nodeDown': [100, 'ms'],
  'kill: open asks fail': [500, 'ms'],
  'kill: monitors fire': [500, 'ms'],
  'kill: linked actors end': [500, 'ms'],
  'kill: requests to its shards fail': [500, 'ms'],
  'kill: all shards answer again': [1_000, 'ms'],
  'restart: nodeUp after the call of start()': [500, 'ms'],
  'restart: nodeUp after the session has opened': [100, 'ms'],
  // Half of the silence limit T for the old process to answer, and 100 ms on top.
  'restart: nodeUp while the old process hangs': [850, 'ms'],
  'freeze: silence before nodeDown, T of 300 ms': [350, 'ms'],
  'freeze: silence before nodeDown, T of 1000 ms': [1_100, 'ms'],
  'freeze: nodeUp after SIGCONT': [2_000, 'ms'],
  'slow receiver: time per ask of another node': [40, 'ms'],
  'slow receiver: the slowest ask of another node': [1_000, 'ms'],
  // One heartbeat of 1 s may be late.
  'slow receiver: silence between heartbeats': [2_000, 'ms'],
  '64 MiB: silence between heartbeats': [2_000, 'ms'],
  '64 MiB: longest stall': [1_000, 'ms'],
  // An ask that waited behind the large message would be answered with it, at 100 %.
  '64 MiB: the slowest small ask, against the large one': [70, '%'],
  'flood by a member: longest stall': [150, 'ms'],
  'flood by strangers: longest stall': [150, 'ms'],
  'slow strangers: cut after the timeout of their greeting': [700, 'ms'],
  'NATS outage: requests fail': [1_000, 'ms'],
  'NATS: a request to a dead node fails': [1_000, 'ms'],
  // This catches a mailbox that shifts all waiting messages after each one, which would take many
  // seconds.
  'server actor: handles a full mailbox': [5_000, 'ms'],
  'payload: refusing millions of values, against 130,000': [3, 'times'],
  'presence: other pages notice a closed tab': [10_000, 'ms'],
  // The pen and the handler each wait up to 50 ms. A backlog would be longest at the end.
  'full drawing: longest delay of a point': [500, 'ms'],
  'full drawing: longest delay in the last second': [250, 'ms'],
  'demo: from start to exit': [20_000, 'ms'],
};
