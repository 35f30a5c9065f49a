// Planted bugs in `waitForNodes` and its redials. Only `test/simulation/gathering.ts` can find them.
import { edit } from '../../harness/bundle.mjs';

const REDIALS = 'src/node/dialling/fast-redials.ts';
const MESH = 'src/sharding/carriers/mesh.ts';
const SYNC = 'src/node/name-sync.ts';

const bug = (name, ...edits) => ({ name: `waitForNodes: ${name}`, gathering: true, edits });

export const GATHERING_MUTANTS = [
  bug(
    'the start ends with one node too few',
    edit(SYNC, 'this.gathered < config.waitForNodes', 'this.gathered + 1 < config.waitForNodes'),
  ),
  bug(
    'the start ends before the names have arrived',
    edit(SYNC, "this.#requests.set(session, 'open');", "this.#requests.set(session, 'answered');"),
  ),
  bug(
    'a waiting node takes entities',
    edit('src/durable/serving/cluster-entities.ts', 'return isJoining || ', 'return '),
  ),
  bug('a waiting node takes shards', edit(MESH, 'if (this.#actors.isGathering) {', 'if (false) {')),
  bug(
    'a waiting node takes keyed requests',
    edit(MESH, 'if (this.#internals.actors.isGathering && ', 'if (false && '),
  ),
  bug(
    'a waiting node runs a singleton',
    edit('src/api/cluster-actors.ts', 'await this.#actors.whenStarted();', ''),
    edit('src/api/cluster-actors.ts', 'if (this.#actors.isGathering)', 'if (false)'),
  ),
  bug(
    'a waiting node takes rooms',
    edit('src/rooms/rooms.ts', 'await actors.whenStarted();', ''),
    edit('src/rooms/rooms.ts', ' || actors.isGathering', ''),
    edit(
      MESH,
      'if (this.#actors.isGathering) {',
      "if (this.#actors.isGathering && !this.#carrier.name.startsWith('rooms:')) {",
    ),
    edit(
      MESH,
      'if (this.#internals.actors.isGathering && ',
      "if (this.#internals.actors.isGathering && !this.name.startsWith('rooms:') && ",
    ),
  ),
  bug(
    'a waiting node does not warn',
    edit('src/node/node.ts', 'if (gathered < config.waitForNodes) warn(', 'if (false) warn('),
  ),
  bug(
    'a stop does not end the wait',
    edit('src/machines/cluster.ts', "on: { 'gather.done':", "on: { stop: {}, 'gather.done':"),
  ),
  bug('seeds are not redialled faster', edit(REDIALS, "chart.send({ type: 'redial' });", ';')),
  bug(
    'a lost peer is not redialled faster',
    edit(
      'src/machines/peer.ts',
      "on: { redial: { guard: 'isAbsent', target: '#peer.connecting' } },",
      '',
    ),
  ),
  bug(
    'a peer that has left is not redialled',
    edit('src/machines/peer.ts', ", redial: 'redialing'", ''),
  ),
  bug(
    'peers are redialled beside a running seed',
    edit(REDIALS, ' && held.length === 0', ''),
    edit(REDIALS, 'if (unreached.length === 0) return;', ''),
  ),
  bug('redials ignore the base delay', edit(REDIALS, 'now + this.#intervalMs()', 'now')),
  bug('a seed is redialled forever', edit(REDIALS, 'now - lostAt < FIXED.fastRedialsMs', 'true')),
  bug('a peer is redialled forever', edit(REDIALS, 'now - since < FIXED.fastRedialsMs', 'true')),
  bug(
    'a rejection does not keep its backoff',
    edit('src/machines/absence.ts', 'return ABSENCES.has(failure);', 'return true;'),
  ),
];
