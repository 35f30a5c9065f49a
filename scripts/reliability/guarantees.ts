// The text of docs/internals/reliability.md: the guarantees, and the campaigns that test them.
// A release runs exactly these campaigns.

/** A result to show: its label on the page, and part of the name under which it is recorded. */
export type Shown = readonly [label: string, recorded: string];

export interface Summary {
  /** The arguments of `npm run`. Default: `campaign -- NAME`. */
  readonly run?: string;
  /** What the campaign does. */
  readonly about: string;
  /** The row always shows how many checks have passed. */
  readonly shown?: readonly Shown[];
}

export interface Guarantee {
  readonly title: string;
  readonly text: string;
  /** By the name of the campaign's file in docs/figures. */
  readonly campaigns: Readonly<Record<string, Summary>>;
}

const EVENTS: Shown = ['wrong events', 'events lost, doubled or out of order'];
const SEEDS: Shown = ['seeds that break an invariant', 'seeds that broke a promise'];
const FIXED: Shown = ['fixed seeds', 'fixed seeds played'];
const PLAYED: readonly Shown[] = [FIXED, ['new seeds', 'new seeds played']];
const ROLLING: readonly Shown[] = [
  EVENTS,
  ['failed asks', 'asks that failed'],
  ['p99 of asks', 'answers: 99 % within'],
];
const SCALE: readonly Shown[] = [
  ['full mesh after the last `start()`', 'meshed after the last start()'],
  ['`nodeDown` everywhere after the kill', 'others after SIGKILL'],
  ['median RSS', 'median process'],
  ['idle load of both cores', 'load of all cores'],
];
const waitAfter = (fault: string): Shown => ['slowest ask', `longest wait of an ask: ${fault}`];

export const GUARANTEES: readonly Guarantee[] = [
  {
    title: 'Acknowledged events survive crashes',
    text: `An event that an entity has acknowledged is stored, and is applied once and in order.
[Concepts](../start/concepts.md) has the exact guarantees. In these campaigns, real processes serve entities
under load while faults are injected. Afterwards the stored state is compared with what the callers
were told. A wrong event is one that was lost, duplicated or applied out of order.`,
    campaigns: {
      'entities-kill': {
        run: 'campaign -- entities --faults kill',
        about: 'Nodes are killed',
        shown: [EVENTS, waitAfter('kill')],
      },
      'entities-kill-links': {
        run: 'campaign -- entities --faults kill --links auto',
        about: 'Nodes that share only PostgreSQL are killed',
        shown: [EVENTS, waitAfter('kill')],
      },
      'entities-freeze': {
        run: 'campaign -- entities --faults freeze',
        about: 'Nodes are paused',
        shown: [EVENTS, waitAfter('freeze')],
      },
      'entities-cut': {
        run: 'campaign -- entities --faults cut',
        about: 'Connections between nodes are reset',
        shown: [EVENTS],
      },
      'entities-sqlite': {
        run: 'campaign -- entities --store sqlite --faults kill,freeze,cut',
        about: 'Kills, pauses and resets, on SQLite',
        shown: [EVENTS],
      },
      'entities-frozen': {
        about: 'A node is paused between a write and its effects',
        shown: [['effects that it runs after a takeover', 'after it had been replaced']],
      },
      'entities-children': {
        about:
          '2,000 orders with two child entities each, through cancellations, kills and a deploy',
        shown: [
          ['wrong outputs', 'outputs lost, doubled or wrong'],
          ['uncancelled children', 'uncancelled children'],
          ['dead letters', 'dead letters'],
          ['duration', 'to the end of all work'],
        ],
      },
      model: {
        about: 'Simulated: generated machines and faults, checked by a reference model',
        shown: PLAYED,
      },
      'model-mutants': { about: 'Planted bugs, which that model or a test must find' },
      swarm: {
        about:
          'Simulated: random applications with jobs, limits, rooms, pages and topics, through faults',
        shown: [...PLAYED, ['seeds that break a rule', 'applications that broke a rule']],
      },
      'swarm-mutants': { about: 'Planted bugs, which those applications must find' },
      queues: {
        about: 'Simulated: queues keep their items, order, rates and pauses during faults',
        shown: [...PLAYED, ['broken rules', 'broken rules']],
      },
      explore: {
        about: 'Simulated: the two engines of `explore` must agree on generated scenarios',
      },
    },
  },
  {
    title: 'Nodes recover from database failures',
    text: `Entities take no events while their database is unavailable, and continue without a restart when it
returns. Nothing that the database has kept is lost. A restore or an asynchronous failover loses
commits, and entities then continue from their older state.`,
    campaigns: {
      'entities-store': {
        run: 'campaign -- entities --faults store',
        about: 'PostgreSQL crashes',
        shown: [EVENTS],
      },
      'entities-store-links': {
        run: 'campaign -- entities --faults store --links auto',
        about: 'PostgreSQL crashes while it carries all links',
        shown: [EVENTS],
      },
      'entities-failover': {
        run: 'campaign -- entities-database --fault failover',
        about: 'A synchronous standby takes over',
        shown: [EVENTS],
      },
      'entities-failover-links': {
        run: 'campaign -- entities-database --fault failover --links auto',
        about: 'A synchronous standby takes over while PostgreSQL carries all links',
        shown: [EVENTS],
      },
      'entities-loss': {
        run: 'campaign -- entities --faults loss',
        about: 'Responses of PostgreSQL are lost',
        shown: [EVENTS],
      },
      'entities-full': {
        run: 'campaign -- entities-database --fault full',
        about: 'The disk is full for a while',
        shown: [EVENTS],
      },
      'entities-dump': {
        run: 'campaign -- entities-database --fault dump',
        about: 'A snapshot stays open, as during `pg_dump`',
        shown: [EVENTS],
      },
      'entities-restore': {
        run: 'campaign -- entities-database --fault restore',
        about: 'A backup is restored under running nodes',
        shown: [['entities that do not continue', 'keys that do not go on from the backup']],
      },
      'entities-locked': {
        about: 'The entity table is locked',
        shown: [['database connections', 'connections to the server']],
      },
    },
  },
  {
    title: 'Deploys lose no work, and limits hold',
    text: `A node that stops hands its entities over, and repeats no step that ends in time. A
[limit](../entities/limits.md) holds for the whole cluster, even through crashes.`,
    campaigns: {
      'entities-rolling': {
        about: 'Five nodes restart in turn, under a steady load',
        shown: ROLLING,
      },
      'entities-rolling-links': {
        run: 'campaign -- entities-rolling --links auto',
        about: 'The same, with nodes that share only PostgreSQL',
        shown: ROLLING,
      },
      'entities-versions': { about: 'A new version is deployed and rolled back', shown: [EVENTS] },
      'entities-new-events': {
        about: 'Three rolling deploys send a new event at once, and the last is rolled back',
        shown: [
          ['entities with a wrong event', 'deploys: entities with a lost'],
          ['dead letters and failed calls before the rollback', 'deploys: dead letters'],
          ['entities with an unreported wrong event after it', 'rollback: entities with an event'],
        ],
      },
      'entities-schedule': {
        about: 'A schedule runs through `kill -9`, an outage and a deploy that changes it',
        shown: [
          ['due times that ran once', 'times that ran each step once'],
          ['runs of a missed or removed time', 'runs of the missed or the removed time'],
        ],
      },
      'entities-steps': {
        about: 'Steps run through table locks, a scale-up and a rolling deploy',
        shown: [['repeated steps', 'steps that called it more than once']],
      },
      'entities-at-most-once': {
        about: 'Steps with `atMostOnce` run through `kill -9`, a long pause and a rolling deploy',
        shown: [['repeated calls', 'calls that were made twice']],
      },
      'entities-limits': {
        about: 'Nodes are killed under a limit of 50 calls a second, and during a pause',
        shown: [['most calls in any second', 'calls in any second']],
      },
      'entities-workers': {
        about: 'Workers with `perNode` meet a scale-up, `kill -9`, a blocking step and a deploy',
        shown: [['lost jobs', 'lost jobs']],
      },
      releases: {
        about: 'Random busy applications run on this build and on released ones',
        shown: [['applications with a regression', 'cases with a regression']],
      },
      rolling: {
        about: 'Five nodes with actors restart in turn, gracefully or by `kill -9`',
        shown: [['asks lost despite retries', 'again where the error advises it: lost']],
      },
      rotation: {
        about: '50 nodes rotate their secret under load',
        shown: [['failed requests', 'failed requests']],
      },
    },
  },
  {
    title: 'Rooms and singletons survive deploys',
    text: `With \`handOver\`, [rooms](../cluster/rooms.md) and [singletons](../cluster/singletons.md) keep their state and their delays when
nodes join or stop, without a database. A crash loses only the machines of that node. A singleton
starts afresh on another, and a room must be created again. These campaigns have no partitions or pauses, in which a machine can run twice.`,
    campaigns: {
      rooms: {
        about: '100 rooms take requests through a scale-up, a rolling restart and `kill -9`',
        shown: [
          ['rooms with a wrong event in the deploy', 'deploy: rooms with a lost'],
          ['failed requests in the deploy', 'deploy: failed requests'],
          ['rooms of other nodes lost by the kill', 'kill: other rooms that lost state'],
          ['p99 of requests', 'deploy: p99'],
        ],
      },
      'deploys-defaults': {
        about:
          'An application that sets only its secret and its store is deployed 20 times by SIGTERM',
        shown: [
          ['failed requests', 'failed requests'],
          ['lost or repeated events of rooms', 'lost or repeated events of rooms'],
          ['lost or repeated jobs', 'lost or repeated jobs'],
          ['stops over 10 s', 'stops that took over 10 s'],
        ],
      },
      deploys: {
        about:
          'Simulated: deploys beside slow or broken links and pauses lose no state and reorder no key',
        shown: [...PLAYED, ['broken rules', 'broken rules']],
      },
      moves: {
        about: 'Simulated: generated machines move after each event, as rooms and as entities',
        shown: [...PLAYED, ['differences from plain XState', 'differences']],
      },
      singletons: {
        about: 'A singleton takes asks through two rolling restarts, and then two nodes are killed',
        shown: [
          ['overlapping actors', 'started while another ran'],
          ['failed asks in the restarts', 'deploy: failed asks'],
          ['actors below `minNodes`', 'actors below minNodes'],
          ['p99 of asks', 'deploy: p99'],
          ['failover after `kill -9`', 'until the next actor replies'],
        ],
      },
    },
  },
  {
    title: 'Membership converges',
    text: `Nodes that can reach each other end up with exactly one session, and a failed node is
[reported as down](../cluster/failures.md). All nodes of these campaigns share one machine. Each process
needs CPU time to start and join, which determines how long 50 take on two shared cores. When many
start at once and saturate its cores, live nodes may be reported as down and then up again.`,
    campaigns: {
      simulation: {
        run: 'sim',
        about: '3 to 9 simulated nodes with random crashes, pauses, partitions and clock jumps',
        shown: [...PLAYED, SEEDS],
      },
      'simulation-large': {
        run: 'sim -- large',
        about: 'The same with 20 nodes, and without new seeds',
        shown: [FIXED, SEEDS],
      },
      'simulation-mutants': {
        run: 'sim -- mutants',
        about: 'Planted bugs, which the simulation or a test must find',
      },
      topics: {
        about: 'Simulated: topics deliver in order or report a gap, and planted bugs are found',
        shown: [...PLAYED, ['broken rules', 'broken rules']],
      },
      races: {
        about: 'Two nodes dial each other simultaneously, 10,000 times',
        shown: [['races without exactly one session', 'races that did not end in one session']],
      },
      'scale-50': { about: '50 processes start at once, and one is killed', shown: SCALE },
      'scale-100': { about: 'The same with 100 processes', shown: SCALE },
      networks: {
        about: 'Hosts lose power, pause or move; networks split, and lose or delay packets',
        shown: [['failed scenarios', 'tests that did not hold']],
      },
      'networks-loss': {
        about: 'Five hosts with 5 % packet loss, 2 % duplicates and 40 to 60 ms latency',
        shown: [['false reports', 'nodeDown of the living']],
      },
      busy: {
        about: 'A slow node is flooded on each kind of link, through renewals and a new secret',
      },
      flap: {
        about: 'After kills, restarts and goodbyes, no node goes up or down for two minutes',
      },
      timing: {
        about: 'Real processes react to joins, failures and stops within their time limits',
      },
      'tls-join': {
        about: 'A node joins 200 times: median time (p99; CPU time)',
        shown: [
          ['with a secret', 'plain TCP'],
          ['with `tls: true`', 'tls: true'],
          ['with certificates', 'mutual TLS'],
        ],
      },
    },
  },
  {
    title: 'Hostile input is contained',
    text: `A client without the secret cannot join, and malformed input cannot crash a node.
[Security](../../SECURITY.md) says what each kind of attacker can still do. If you raise the accept
limits and expect floods, start Node.js with \`--max-semi-space-size=1\`.`,
    campaigns: {
      'hostile-frames': {
        about: 'Unauthenticated clients send malformed frames and noise',
        shown: [['failed requests between members', 'requests during the attack, failed']],
      },
      'hostile-load': {
        about: 'Unauthenticated clients open 1,000 connections a second from 250 addresses',
        shown: [
          ['sessions lost or replaced', '250 addresses: nodeDown, sessions lost'],
          ['slowest join from a known address', '250 addresses: slowest of 10 joins'],
          ['slowest authentication from a new address', '250 addresses: slowest of 10 proofs'],
          ['load of one core', '250 addresses: of one core'],
        ],
      },
      'hostile-insider': { about: 'Members with the secret send hostile records' },
      'hostile-replay': {
        about: 'Recorded sessions are replayed, mixed and reflected',
        shown: [['accepted proofs', 'proofs accepted']],
      },
      'hostile-codec': {
        about: 'Records have random values, splits and flipped bits',
        shown: [['accepted records with a flipped bit', 'single-bit flips of 1000 records']],
      },
    },
  },
  {
    title: 'Resource use is bounded',
    text: `A node's memory does not grow with the sessions and requests that it has handled, and sleeping
entities cause no database traffic of their own.`,
    campaigns: {
      'endurance-cycles': {
        about: 'Sessions are opened and broken',
        shown: [['heap growth per 1,000 sessions', 'growth of the heap per 1,000 sessions']],
      },
      'endurance-jobs': {
        about: '50,000 overlapping jobs, with failures, timeouts, halts and cancellations',
        shown: [['heap growth per job', 'growth of the heap per job']],
      },
      soak: {
        about: 'Jobs, rooms, pages and the console run on PostgreSQL for 90 minutes',
        shown: [
          [
            'heap growth per job in the second half, with caches filled first',
            'growth of a heap per job',
          ],
          ['late growth of tombstones, to that of the first hour', 'growth of tombstones'],
          ['the same for receipts', 'growth of receipts'],
        ],
      },
      'endurance-asks': {
        about: 'A million asks, some without a reply',
        shown: [['heap growth per 1,000 asks', 'growth of the heap of who asks']],
      },
      'endurance-virtual': {
        about: 'Small clusters run for a simulated day each, with six faults an hour',
        shown: [['hours that end with a missing link', 'two nodes did not see each other']],
      },
      'entities-idle': {
        about: '1,000 entities sleep on three nodes',
        shown: [['transactions of a node per second', 'transactions of a node per second']],
      },
    },
  },
];
