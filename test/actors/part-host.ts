/** One run of a node without a cluster, for associations and single parts of the service. */

import type { LocalActor } from '../../src/actors/association/actor-table.ts';
import { ActorTable } from '../../src/actors/association/actor-table.ts';
import { DeadLetters } from '../../src/actors/association/dead-letters.ts';
import { Deadlines } from '../../src/actors/association/deadlines.ts';
import { Mailboxes } from '../../src/actors/association/mailboxes.ts';
import { Rounds } from '../../src/actors/association/pending-asks.ts';
import { RetryQueue } from '../../src/actors/association/retry-queue.ts';
import type { PartHost } from '../../src/actors/association/system.ts';
import { LIMITS, type Limits } from '../../src/limits.ts';
import { WorkLine } from '../../src/load/work-line.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import type { Clock } from '../../src/ports.ts';
import { createCounters } from '../../src/system/counters.ts';
import { seededRandom } from '../../src/testing/index.ts';

const self = { id: NodeId.parse('a@10.0.0.1:1'), uid: '0'.repeat(32) };

export const idleActor: LocalActor = {
  receive: () => {},
  receiveAsk: () => {},
  snapshot: () => null,
  stop: () => {},
};

/** A codec for actor references that supports none, so messages can contain only plain data. */
export const foreign = { toParts: () => null, fromParts: () => undefined };

export function partHost(clock: Clock, limits: Partial<Limits> = {}): PartHost {
  const counters = createCounters();
  const host = {
    self,
    ports: { clock, counters, random: seededRandom(1) },
    line: new WorkLine(clock),
    waitingMessages: 0,
    reporter: {
      bug(error: unknown) {
        throw error;
      },
    },
    limits: { ...LIMITS, ...limits },
    table: new ActorTable(),
    deadlines: new Deadlines(clock, () => Number.POSITIVE_INFINITY),
    rounds: new Rounds(),
    foreign,
    retryQueue: new RetryQueue(clock),
    deadLetters: new DeadLetters({ nodeId: self.id, uid: self.uid }, counters, () => {}),
    requestResync: () => {},
  };
  return { ...host, mailboxes: new Mailboxes({ ...host, host: { warn() {} } }) };
}
