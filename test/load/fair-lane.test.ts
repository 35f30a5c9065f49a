import { expect, test } from 'vitest';
import { ANY_MACHINE, FairLane, type Origin, type Subject } from '../../src/load/fair-lane.ts';
import { seededRandom } from '../../src/testing/index.ts';

const SENDERS = [undefined, 'a', 'b', 'c'];
const SUBJECTS: (Subject | undefined)[] = [undefined, 1, 2, 'key', ANY_MACHINE];

/** Whether the rules of the lane forbid that `task` runs before the older one. */
function mustFollow(task: Origin, older: Origin, waiting: Origin[]): boolean {
  if (task.sender && older.sender) return task.sender === older.sender;
  if (task.subject === undefined) return !task.sender && older.sender !== undefined;
  if (task.sender && task.subject === older.subject) {
    const first = waiting.findIndex(({ subject }) => subject === task.subject);
    const isBehindAny = waiting.slice(0, first).some(({ subject }) => subject === ANY_MACHINE);
    return waiting[first]?.sender !== undefined || !isBehindAny;
  }
  return task.subject === older.subject || (!task.sender && older.subject === ANY_MACHINE);
}

test('in 1,000 random lanes, each task runs once, and none overtakes one that it must follow', () => {
  const random = seededRandom(1);
  const below = (count: number) => Math.floor(random.float() * count);
  const faults: unknown[] = [];
  for (let round = 0; round < 1_000; round += 1) {
    const lane = new FairLane<Origin>();
    const waiting: Origin[] = [];
    const runNext = () => {
      const task = lane.shift() as Origin;
      const at = waiting.indexOf(task);
      if (at < 0 || waiting.slice(0, at).some((older) => mustFollow(task, older, waiting)))
        faults.push(round);
      waiting.splice(at, 1);
      lane.charge(below(40));
    };
    for (let step = 0; step < 60; step += 1) {
      const sender = SENDERS[below(4)];
      const task: Origin = { sender, subject: SUBJECTS[below(sender ? 5 : 4)] };
      waiting.push(task);
      lane.push(task, task);
      if (below(3) === 0) runNext();
    }
    while (waiting.length > 0) runNext();
    if (lane.length > 0 || lane.hasOthersThan('nobody')) faults.push(round);
  }
  expect(faults).toEqual([]);
});
