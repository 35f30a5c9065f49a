// Planted bugs in what a deploy must keep. The campaign `deploys` has to find each.
import { edit } from '../../harness/bundle.mjs';

const MESH = 'src/sharding/carriers/mesh';
const CANDIDACY = 'src/actors/singleton/candidacy.ts';
const VOTE = 'src/actors/singleton/vote.ts';
const FIRST_HOLD = 'src/actors/moving/first-hold.ts';
const NEWCOMER = 'src/node/dialling/newcomer.ts';
const REDIALS = 'src/node/dialling/fast-redials.ts';
const FORKED = 'a room is forked';
const TWO_SINGLETONS = 'the singleton is forked';
const REORDERED = 'a key is reordered';

const bug = (name, rule, ...change) => ({ name, rule, edits: [edit(...change)] });
/** For a bug whose situation is too rare among the seeds, or needs a latency above 300 ms. */
const testedBug = (name, title, ...change) => ({
  name,
  test: { file: 'test/rooms/slow-links.test.ts', title },
  edits: [edit(...change)],
});

export const DEPLOY_MUTANTS = [
  bug(
    'a restarted first node holds no room',
    FORKED,
    `${MESH}/shard-moves.ts`,
    'adopter?.outwaitsRequests && this.#node.firstHold.poll()',
    'false',
  ),
  bug(
    'a seed that has left is dialled only with backoff',
    undefined,
    REDIALS,
    'nodes.some(hasLeft) || (seeksCrashed && isSteady)',
    '(seeksCrashed && isSteady && !nodes.some(hasLeft))',
  ),
  testedBug(
    'a seed that has crashed is dialled only with backoff',
    'the only seed forks no room when it restarts two minutes after a crash',
    REDIALS,
    '(seeksCrashed && isSteady)',
    'false',
  ),
  bug(
    'no peer is asked about a lost member',
    FORKED,
    `${MESH}/unreached-members.ts`,
    'const WITNESSES = 3;',
    'const WITNESSES = 0;',
  ),
  bug(
    'a call does not wait for the earlier ones of its key',
    REORDERED,
    'src/services/key-order.ts',
    'if (question?.keys?.add(calls)) return true;',
    '',
  ),
  {
    name: 'all colliding claims are withdrawn',
    edits: [
      edit(VOTE, 'claimants.find((id) => id < self.id)', 'claimants.find((id) => id !== self.id)'),
      edit(CANDIDACY, 'claimant !== undefined && claimant < self.id', 'claimant !== undefined'),
    ],
  },
  bug(
    'a vote does not wait for the node that keeps the state',
    TWO_SINGLETONS,
    VOTE,
    "[...roster.nodesWith('candidate', name), ...roster.nodesWith('state', name)]",
    "roster.nodesWith('candidate', name)",
  ),
  bug(
    'a state of a singleton is kept for only 5 s',
    TWO_SINGLETONS,
    'src/actors/singleton/kept-state.ts',
    'mayElect ? MOVES.maxHoldMs : MOVES.unclaimedMs',
    'MOVES.unclaimedMs',
  ),
  bug(
    'an election does not wait for a node whose link was reset',
    TWO_SINGLETONS,
    CANDIDACY,
    'absences.isExpected(id)',
    'false',
  ),
  bug(
    'released rooms are kept for only 5 s',
    FORKED,
    `${MESH}/shard-move.ts`,
    '(isExpected ? MOVES.maxHoldMs : MOVES.unclaimedMs)',
    'MOVES.unclaimedMs',
  ),
  testedBug(
    'rooms wait for only 2 s after a reset',
    'a reset of all links of a node forks no room',
    'src/actors/moving/absences.ts',
    '!isBack && !isOnTrial',
    '!isBack',
  ),
  testedBug(
    'meeting another new node ends the first hold',
    'the only seed forks no room when it restarts together with another node',
    FIRST_HOLD,
    'isNew === false',
    'true',
  ),
  bug('the first hold ends during a handshake', undefined, NEWCOMER, 'handshakes > 0', 'false'),
  bug(
    'the first hold ends before the other nodes are met',
    TWO_SINGLETONS,
    FIRST_HOLD,
    'return host.isJoining();',
    'return false;',
  ),
  testedBug(
    'a pause counts towards the first hold',
    'the only seed forks no room when it blocks',
    NEWCOMER,
    'Math.min(now - this.#sweptAt, 2 * tickMs)',
    '(now - this.#sweptAt)',
  ),
  testedBug(
    'a node does not wait for a stopping node that it has not met',
    'a node that joins waits for the rooms of a stopping node',
    `${MESH}/shard-moves.ts`,
    'this.#service?.awaitsLeaver() === true',
    'false',
  ),
  {
    name: 'a candidate that loses drops the state',
    test: {
      file: 'test/actors/singleton/slow-links.test.ts',
      title: 'a candidate that has received the state and lost its vote',
    },
    edits: [
      edit(
        CANDIDACY,
        "release: () => this.#roster.set('claim', name, false),",
        "release: () => { this.#roster.set('claim', name, false); if (!this.#chart.getSnapshot().context.isLeaving) this.#kept.take(); },",
      ),
    ],
  },
];
