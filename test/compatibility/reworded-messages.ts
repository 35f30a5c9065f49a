/**
 * The parts of messages that the previous release's tests expect, and that have since been
 * reworded. Each pair has the old and the new wording, as it appears in the source of a test. Empty
 * this list after a release.
 */
const REWORDED: readonly (readonly [string, string])[] = [
  ['`there are $', '`it must be one of $'],
  ['work as a \\`step\\` of', 'work as a \\`step\\` from'],
  ['the options are null', 'the options must be an object, got null'],
  ['be an object, and is 5', 'be an object, got 5'],
  ['a behavior is XState logic,', 'a behavior must be XState logic,'],
  ['expose takes an XState', 'expose() takes an XState'],
  ['White space at the end of a secret counts', 'Trailing white space is part of a secret'],
  ['variable has no value), got', 'variable is probably unset), got'],
  ['memoryStore(), of chartmesh/durable,', 'memoryStore(), from chartmesh/durable,'],
  ['holds no private key that can be read:', 'contains no readable private key:'],
  ['holds no certificate that can be read:', 'contains no readable certificate:'],
  [
    'belong to tls.key: pass those of one',
    'match tls.key: pass the certificate and the key of the same',
  ],
  [
    'holds no list of revoked certificates that can be read:',
    'contains no readable list of revoked certificates:',
  ],
  ['guest serves no entities', 'guest cannot serve entities'],
  ['cluster takes no requests', 'cluster cannot handle requests'],
  ['guest cannot be alone', 'guest needs a node to connect to'],
  ['ask for /livez or /readyz', 'request /livez or /readyz'],
  ['if this lasts, correct the', 'if this persists, correct the'],
  [
    'retried: `onError` gets the error, or the entity halts.',
    "retried. The entity halts, unless `onError` or the step's `mayFail` handles the error.",
  ],
  ['a guest has no topics', 'a guest cannot use topics'],
  [
    'name a node by --seed HOST:PORT, or in',
    'pass the address of a node with --seed HOST:PORT, or set',
  ],
  ['belong together', 'pass all of --cert, --key and --ca, or none'],
  [
    'lasts. See whether another attempt follows with:',
    'persists. To see whether another attempt follows, run:',
  ],
  ['Remove the cause, then', 'Fix the cause, then'],
  ['Start nodes with these kinds', 'Start nodes that serve these kinds'],
  ['so that it ends no later call,', 'to avoid resolving a later call by mistake,'],
  ['Also ask about the step', 'Also ask the provider about the step'],
  ['no second call: chartmesh', 'reuse the output: chartmesh'],
  ['Done means that the work', '"Done" means that the work'],
  ['for those that lack the', 'for the entities that did not get the'],
  ['For the ways to resume', 'To see how to resume'],
  ['A key is not a pattern.', 'Keys do not support wildcards.'],
  ['has failed after it had retried', 'retried them and then failed'],
  [
    'done\\nDone means that the entity has taken',
    'done\\n"Done" means that the entity has accepted',
  ],
  ['name the final state by', 'pass the final state with'],
  ['CHANGES is an object', 'CHANGES must be a JSON object'],
  ['--new-key hold asks again', '--new-key hold sends a new request'],
  ['an `always` sees the', 'An `always` transition sees the'],
  ['only a placeholder for a', 'the placeholder for a hidden'],
  ['stays an object, and keeps its', 'must remain an object with the same'],
  ['To select by it, pass', 'To filter by this field, pass'],
  ['--halted in place of', '--halted instead of'],
  ['wait. Start a node with', 'are not processed. Start a node that serves'],
  ['cluster "default"; see the name', 'cluster "default"; check the name'],
  ['name the store that they pass', 'pass the store that they give'],
  ['cluster "inn"; see the name', 'cluster "inn"; check the name'],
  ['the store by --store, or', 'the store with --store, or'],
  ['kind of defineKind()', 'kind from defineKind()'],
  ['Update the nodes of this', 'Upgrade the nodes that serve this'],
  ['quotes: there, name a file', 'quotes. On Windows, pass a file, such'],
  ['is { key, input }, but', 'must be { key, input }, but'],
  ['either an event or outputs', 'event cannot be combined with outputs'],
  ['be a machine of XState', 'be an XState machine'],
  ['a kind has no store', 'store is not an option of a kind'],
  ['maxDeferred must be a whole number from 1', 'maxDeferred must be a positive integer'],
  ['only a placeholder', 'the placeholder'],
  ['name the dead letters by', 'select the dead letters with'],
  ['whole number from 0,', 'non-negative integer,'],
  ['message type is the result', 'message type must be the result'],
  ['needs shards that move', 'needs shards that are assigned automatically'],
  [
    'needs shards, since a node with numShards has',
    'can be set only together with shards, because a node with only numShards uses',
  ],
  ['nodes must hold at least', 'nodes must contain at least'],
  ['that other machines can dial,', 'that other hosts can dial,'],
  ['hold tls: links in memory are plain;', 'contain tls, because simulated links do not use it;'],
  ['must not hold nodeName, host', 'must not contain nodeName, host'],
  ['config must not hold tls', 'config must not contain tls'],
  ['must be the token of an', 'must be the replay token of an'],
  ['without a secret, leave it out', 'to run without a secret, omit the option'],
  ['its machine has no other', 'its host has no other'],
  ['n1@.*open.*let this state defer it', 'n1@.*open.*defer it in this state with `meta\\.defer`'],
  ['cluster: compare clusterName.', 'cluster: check that both have the same clusterName.'],
  ['may also wait for a worker', 'may be waiting for a worker'],
  ['not acted: chartmesh', 'not carried out the call: chartmesh'],
  ['entity takes events: objects', 'entity accepts only events, which are objects'],
  ['machine itself makes events of', 'machine itself may create events of'],
  ['kind as defineKind returns it', 'result of defineKind unchanged'],
  ['^within must be the context', '^`within` must be the context'],
  ['retry() or resolve() there', 'retry() or resolve() on that entity'],
  ['has a getPersistedSnapshot of its own', 'defines its own getPersistedSnapshot'],
  [
    'an ask has the number of one that is open',
    'an ask reuses the id of an ask that is still pending',
  ],
  ['is of a kind that this store lacks', 'is of a kind that is not in this store'],
  ['This page serves no other pages.', 'This page refuses requests from other origins.'],
  [
    'to another store than that of the kind. Only a node that serves from there passes them on',
    'to a store that the kind does not use. Only a node that serves some kind from that store forwards them',
  ],
  [
    'and go on when the kind is served from there again',
    'and are forwarded once a node serves the kind from that store again',
  ],
  [
    'has the entity, and this node has no connection to it',
    'owns the entity, and this node has no connection to that node',
  ],
  ['the deadlines do not end', 'new deadlines keep coming'],
  ['time is being moved already', 'another call is already advancing the clock'],
  [
    'the actor ended too often, without an error',
    'the actor ended too often to be restarted again, though without an error',
  ],
  ['which lives on the same', 'which runs on the same'],
  ["out of this node's reach:", 'cannot be reached from this node:'],
  ['.* runs an older one', '.* runs an instance that started earlier'],
  ['fits no single step', 'does not match exactly one step'],
  ['came in a field of another name', 'arrived in a field that is not named replyTo'],
];

/**
 * Makes the source of a released test expect today's wording. Unlike an exemption, this keeps all
 * other checks of the test.
 */
export function withTodaysWording(source: string): string {
  // A long message is split into several literals, which must be joined before a part can match.
  let result = source.replace(/' \+\n\s*'/g, '');
  for (const [old, today] of REWORDED) {
    result = result.replaceAll(old, today.replaceAll("'", "\\'"));
  }
  return result;
}
