import { expect, test } from 'vitest';
import { RetryCommand } from '../../../../src/durable/entity/commands/retry.ts';
import type { Outcome } from '../../../../src/durable/entity/requests/outcome.ts';
import { type Caller, Queue } from '../../../../src/durable/entity/requests/queue.ts';

/**
 * Creates a queue that has read its inbox, with one request for each id, and collects their
 * outcomes by id.
 */
function begin(givenUpAtById: Readonly<Record<string, number>>) {
  const queue = new Queue();
  const outcomes: Record<string, Outcome> = {};
  queue.putRows([], false, { at: 0, order: 0 });
  for (const [id, givenUpAt] of Object.entries(givenUpAtById)) {
    const settle = (outcome: Outcome) => {
      outcomes[id] = outcome;
    };
    const caller = { givenUpAt, isRepeated: false, work: undefined, settle, notify: () => {} };
    queue.add({ type: 'forget', id }, caller);
  }
  return { queue, outcomes };
}

test("a request that times out in the queue has `delivered: 'maybe'` only if it was part of a write with an unknown outcome", () => {
  const { queue, outcomes } = begin({ tried: 100, never: 100, patient: 101 });
  const away = new Error('away');
  queue.inFlight = 1;
  queue.abort(true);
  queue.expire(99, away);
  expect(outcomes).toEqual({});
  queue.expire(100, away);
  expect(outcomes).toEqual({
    tried: { type: 'failed', reason: 'timeout', delivered: 'maybe', error: away },
    never: { type: 'failed', reason: 'timeout', delivered: 'no', error: away },
  });
  expect([queue.at(0)?.request, queue.at(1)]).toEqual([
    { type: 'forget', id: 'patient' },
    undefined,
  ]);
});

test('a request whose write is in flight does not time out, and is marked `mayHaveRun` if its entity moves', () => {
  const { queue, outcomes } = begin({ running: 100, patient: 101 });
  queue.inFlight = 1;
  queue.expire(100, undefined);
  expect(outcomes).toEqual({});
  queue.close({ type: 'moved' });
  expect(outcomes).toEqual({
    running: { type: 'moved', mayHaveRun: true },
    patient: { type: 'moved' },
  });
});

const confirmed = [{ id: 'pay', key: 'pay-1', attempt: 1 }];

function addRetry(queue: Queue, id: string, caller: Caller) {
  const request = { type: 'retry', id, confirmed } as const;
  queue.add(request, caller, new RetryCommand(request, { queue, record: {} } as never, caller));
}

test('a confirmed retry that has begun is marked `mayHaveRun` if its entity moves, and a waiting one is not', () => {
  const queue = new Queue();
  const outcomes: Outcome[] = [];
  const settle = (outcome: Outcome) => void outcomes.push(outcome);
  const caller = { givenUpAt: 100, isRepeated: false, work: undefined, settle, notify() {} };
  for (const id of ['begun', 'waiting']) addRetry(queue, id, caller);
  queue.firstCall?.command?.whenHalted();
  queue.close({ type: 'moved' });
  expect(outcomes).toEqual([{ type: 'moved', mayHaveRun: true }, { type: 'moved' }]);
});

test('a confirmed retry that was queued before a halt is marked `mayHaveRun` on a move, so that the next owner repeats no step', () => {
  const queue = new Queue();
  const outcomes: Outcome[] = [];
  const settle = (outcome: Outcome) => void outcomes.push(outcome);
  const caller = { givenUpAt: 100, isRepeated: false, work: undefined, settle, notify() {} };
  addRetry(queue, 'before', caller);
  queue.halted();
  addRetry(queue, 'after', caller);
  queue.close({ type: 'moved' });
  expect(outcomes).toEqual([{ type: 'moved', mayHaveRun: true }, { type: 'moved' }]);
});
