// Planted bugs in what a deploy must keep. The campaign `deploys` has to find each.
import { edit } from '../../harness/bundle.mjs';

const MOVES = 'src/sharding/carriers/mesh/shard-moves.ts';
const FORKED = 'a room is forked';
const REORDERED = 'a key is reordered';

const bug = (name, rule, ...change) => ({ name, rule, edits: [edit(...change)] });

export const DEPLOY_MUTANTS = [
  bug('a restarted first node holds no room', FORKED, MOVES, 'soughtForMs > 0', 'false'),
  bug(
    'a seed that has left is dialled only with backoff',
    FORKED,
    'src/node/dialling/fast-redials.ts',
    "members.view.get(id)?.state === 'left'",
    'false',
  ),
  bug(
    'no peer is asked about a lost member',
    FORKED,
    'src/sharding/carriers/mesh/unreached-members.ts',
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
];
