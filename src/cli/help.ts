import { type OwnOption, optionNames } from './call/arguments.ts';
import { HELP_TOPICS } from './help-topics.ts';

export const HELP = `Inspects and manages a running cluster.

Inspect:
  chartmesh doctor               checks for common problems, and suggests fixes
  chartmesh members              the nodes, with their metadata; also \`ls nodes\`
  chartmesh console              the console in a browser: charts, states, problems
  chartmesh ls                   how many actors and entities are in which state
  chartmesh ls services [NAME]   replicas, their calls and last exception; with NAME, the methods
  chartmesh ls groups [NAME]     groups of actors, with the number and the nodes of their members
  chartmesh ls actors [KIND]     rooms and spawned machines, with state, age and node
  chartmesh ls entities [KIND]   entities, in memory or not, with state, age and node
  chartmesh ls dead-letters      dead letters with their ids; add a KIND or an ENTITY to filter
  chartmesh ls shards [KIND]     how many of the 256 shards of a kind each node serves
  chartmesh ls names             the actors that are registered under a name
  chartmesh ls limits [KIND]     the limits of steps, with running and waiting steps, and pauses
  chartmesh show KEY|NODE        the details of one entity, actor or node, such as what it awaits
  chartmesh items QUEUE[/KEY]    a queue's keys by backlog, or a key's items, which it can --drop
  chartmesh history ENTITY       an entity's stored transitions, with event, sender and new state
  chartmesh snapshot TARGET      the state of an actor, an entity or a room
  chartmesh watch TARGET         prints the current state, and then a line for each transition

Send events:
  chartmesh ask TARGET EVENT     sends an event, and prints the answer
  chartmesh send TARGET EVENT    sends an event, and waits until it has arrived
  chartmesh post ENTITY EVENT    stores an event in the inbox of an entity, which runs it later

Manage entities:
  chartmesh retry ENTITY         resumes a halted entity; with --restart, restarts its invocations
  chartmesh resolve ENTITY STEP  ends a halted or waiting step with an --output or an --error
  chartmesh repair ENTITY JSON   sets fields in the context of a halted entity, and resumes it
  chartmesh reopen ENTITY|KIND   moves finished entities --from a final state --to an active one
  chartmesh forget ENTITY        erases an entity or a room; with --purge, also waiting messages

Manage dead letters, feeds, limits and queues:
  chartmesh resend KIND [ID]     resends the dead letters of a KIND or an ENTITY, or one by its ID
  chartmesh discard KIND [ID]    deletes the dead letters of a KIND or an ENTITY, or one by its ID
  chartmesh backfill KIND FEED   adds the current state of each stored entity to a feed
  chartmesh drop-feed KIND FEED  removes a feed that the kind no longer declares
  chartmesh pause LIMIT          keeps the steps of a limit from starting; --for sets a duration
  chartmesh resume LIMIT         ends a pause, including one caused by a provider's Retry-After
  chartmesh pause QUEUE/KEY      keeps the items of one key from starting
  chartmesh resume QUEUE/KEY     continues a key that is paused, blocked or in a backoff

Deploy:
  chartmesh check MODULE         before a deploy: checks stored entities against their machines
  chartmesh migrate MODULE       after a deploy: migrates stored entities while the nodes run
  chartmesh drain NODE           makes a node hand its work to other nodes, and leave the cluster

Manage stores:
  chartmesh copy FILE [URL]      copies a stopped cluster from SQLite into an empty PostgreSQL
  chartmesh move KIND            moves a stopped kind from the --store to the PostgreSQL in --to
  chartmesh adopt [ENVIRONMENT]  assigns the --store, such as a copy, to that environment

TARGET is the name of an actor, or an ENTITY: its kind and key, such as orders/o-17.
  It may also be an id from \`ls actors\`: cart/16, or cart/16@NODE if several nodes have that number.
With a filter, \`retry\`, \`send\` and \`forget\` take a KIND: chartmesh retry orders --halted
NODE is the name of a node, its address or its whole id.
MODULE is a JavaScript or TypeScript file that exports kinds from defineKind(). It needs --store.
EVENT is JSON, such as '{"type":"pay","cents":20}', or only the type, such as pay.
  To read it from a file or from standard input, as on Windows, pass '@FILE' or a dash (-).

Connection options:
  --seed HOST:PORT       any node of the cluster; may be repeated. Default: $CHARTMESH_SEEDS
  --store FILE|URL       in place of a seed, the store of the nodes: a SQLite file, or
                         postgres://USER:PASSWORD@HOST/DATABASE. Default: $CHARTMESH_STORE
                         With it, \`ls\`, \`show\` and \`history\` also work while no node runs.
  --secret-file FILE     the clusterSecret. Default: the secret in $CHARTMESH_SECRET
  --cluster-name NAME    the clusterName of the nodes, if they set one
  --tls                  connects with TLS, to nodes that have \`tls: true\`
  --cert, --key, --ca    TLS files, for nodes with certificates; the certificate must name "guest"
  --timeout SECONDS      how long an answer may take. Default: 5, and 30 for \`drain\` and \`backfill\`

Filters:
  --state NAME           instances in this state
  --older TIME           instances in their state for longer than this: 30s, 10m, 1h30m, 2d, 1w
  --key-prefix TEXT      entities whose key begins with this text
  --status NAME          queued, running, delayed, active, done, halted or unreadable entities
  --halted               entities that are halted after an error
  --failed               jobs (sequences) that have ended as failed
  --cause TEXT           halted entities, or the selected failed jobs, whose error contains this
  --where FIELD=VALUE    entities of a KIND with this value in an index, or in a field such as
                         context.input.team, which needs a scan; may be repeated

Options for managing entities and limits:
  --once ID              idempotency key: the event runs once per entity, however often it is sent
  --restart              \`retry\` restarts running invocations; \`backfill\` starts over
  --reset-attempts       \`retry\` resets the attempt count of a step, and keeps its idempotency key
  --now                  \`retry\` ends the backoff of a step, and keeps its idempotency key
  --outputs use|discard  \`retry\` reuses outputs from before the halt, or calls their steps again
  --event EVENT          \`retry\` first gives the halted entity this event, such as cancel
  --output JSON          \`resolve\` ends the step with this output
  --error TEXT           \`resolve\` ends the step with an error that has this message
  --idempotency-key KEY  \`resolve\` changes nothing unless the step has this key
  --input NAME=JSON      \`repair\` sets fields of the input NAME in its plan; {} accepts it as shown
  --new-key NAME         \`repair\` gives an invocation or action a new idempotency key
  --from STATE           \`reopen\` selects the entities in this final state
  --to STATE|URL         the new state for \`reopen\`, or the new database for \`move\`
  --accept NAME,NAME     \`reopen\` accepts these risks listed in its plan, such as a second charge
  --purge                \`forget\` also erases the messages that wait for the entity
  --for TIME             \`pause\` ends by itself after this time, such as 10m
  --drop ID|all          \`items\` makes a dead letter of one item of a key, or of all
  --configure JSON       \`items\` replaces the settings of a key, such as '{"perKey":5}'

Options for deploys and stores:
  --kind NAME            \`check\` and \`migrate\` handle only this kind; may be repeated
  --require-entities     \`check\` and \`migrate\` exit with 1 for a kind without stored entities
  --skip-finished        \`check\` and \`migrate\` do not read finished entities
  --cancel               \`move\` cancels an interrupted move that has deleted nothing yet

Options of \`console\`:
  --port, --host         where the console listens. Default: a port of 127.0.0.1
  --no-open              prints the address of the console, and opens no browser
  --manage               lets the console act on entities

General options:
  --yes                  skips the confirmation of bulk actions, resolutions, repairs and removals
  --reveal               shows secret values in \`watch\`, \`history\`, plans and errors, which
                         normally hide them, and lets --where filter by such values
  --strict               exits with 1 on a warning, such as that nothing was done
  --json                 one line of JSON for each result, and for an error
  --help                 this summary; after a command, the exact rules of that command
  --version

Connecting times out after 3 s (15 s with --store), or after --timeout, but never in under 3 s.
Exit codes: 0 success, 1 failure or problem found, 2 usage error, 3 cannot connect to a node.
`;

/**
 * The usage and the topics of one command, the most specific first. Its own options come last,
 * where they stay on the screen.
 */
export function helpFor(command: string, own: readonly OwnOption[]): string {
  const topics = HELP_TOPICS.filter(({ commands }) => commands?.includes(command) ?? true);
  const usage = HELP.split('\n').filter((line) => line.startsWith(`  chartmesh ${command} `));
  const breadth = ({ commands }: Topic) => commands?.length ?? Number.MAX_SAFE_INTEGER;
  const sections = topics.toSorted((a, b) => breadth(a) - breadth(b)).map(sectionOf);
  if (own.length > 0) sections.push(optionsSection(own));
  return [...usage, '', 'For all options, see chartmesh --help.', '', ...sections].join('\n');
}

function optionsSection(own: readonly OwnOption[]): string {
  const names = optionNames(own);
  const lines = HELP.split('\n').filter((line) =>
    names.includes(/^ {2}--([a-z-]+)/.exec(line)?.[1] ?? ''),
  );
  return ['OPTIONS', ...lines, ''].join('\n');
}

type Topic = (typeof HELP_TOPICS)[number];

function sectionOf({ title, text }: Topic): string {
  return `${title.toUpperCase()}${text}`;
}
