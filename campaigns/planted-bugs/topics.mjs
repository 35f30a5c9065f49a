// Planted bugs in topics and metadata, one for each rule. The campaign `topics` has to find each.
import { edit } from '../../harness/bundle.mjs';

const PUBLISHER = 'src/actors/topics/publisher.ts';
const RECEIVER = 'src/actors/topics/receiver.ts';
const LOST = 'src/actors/topics/lost-publishers.ts';
const IS_INCOMPLETE = 'counts.final !== counts.received';

const bug = (name, file, find, replace = ';') => ({ name, edits: [edit(file, find, replace)] });

export const TOPIC_MUTANTS = [
  bug('a new peer gets no count', PUBLISHER, 'this.sendCount(association);'),
  bug(
    'a replaced link gets no count',
    'src/actors/actor-node.ts',
    'this.topicPublisher.sendCount(present.association);',
  ),
  bug('a full outbox drops in silence', PUBLISHER, 'this.#dropped(to);'),
  bug('the count waits for the next message', PUBLISHER, 'this.#retry.plan();'),
  bug('every goodbye counts as complete', RECEIVER, IS_INCOMPLETE, 'counts.final === null'),
  bug('every goodbye causes a gap', RECEIVER, IS_INCOMPLETE, 'true'),
  bug(
    'a crash causes no gap',
    RECEIVER,
    IS_INCOMPLETE,
    `counts.final !== null && ${IS_INCOMPLETE}`,
  ),
  bug(
    'a returning node causes no gap',
    RECEIVER,
    'this.#absent.delete(association.nodeId)',
    'false',
  ),
  bug('a restarted subscriber gets no gap', RECEIVER, '[...connected, ...this.#absent]', '[]'),
  bug(
    'a starting node drops its gaps',
    'src/actors/topics/subscribers.ts',
    'this.#heldGaps.add(from);',
  ),
  bug('the loss of a publisher is not passed on', LOST, 'this.#sendSoon();'),
  bug(
    'the crash of a publisher is not passed on',
    RECEIVER,
    'counts.final ?? counts.received',
    'counts.final ?? 0',
  ),
  bug('each notice of one publisher causes a gap', LOST, 'this.#cover(uid, count);'),
  bug(
    'a node that has met the publisher gets a gap, too',
    LOST,
    'this.#cover(association.uid, Number.POSITIVE_INFINITY);',
  ),
  bug('a full outbox drops the notice', LOST, 'return this.#retry.plan();', 'return;'),
  bug(
    'a replaced link drops the notice',
    LOST,
    'cursor.next = Math.min(cursor.next, Math.max(cursor.first, this.#oldest));',
  ),
  bug(
    'a publisher that met nobody does not warn',
    'src/node/node.ts',
    'warn([unheardWarning(published, unreached)]);',
  ),
  bug(
    'a small message overtakes a large one',
    'src/actors/association/association.ts',
    'outbox.close(SYSTEM_ACTOR);',
    'outbox.close();',
  ),
  bug(
    'metadata that changes during a handshake is lost',
    'src/node/view/gossip-exchange.ts',
    'this.parts.about.sendTo(session);',
  ),
];
