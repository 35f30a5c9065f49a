/** The controls of a queue's key. */
import * as v from 'valibot';
import { configureKey, dropItems, pauseKey, resumeKey } from '../../operations/queues/controls.ts';
import type { Outcome } from '../protocol/actions.ts';
import { type Call, entityIn } from '../views/call.ts';
import { queueIn } from '../views/queue-keys.ts';
import { Fields } from './bodies.ts';

const Control = v.variant('type', [
  v.object({ type: v.literal('pause') }),
  v.object({ type: v.literal('resume') }),
  v.object({ type: v.literal('configure'), settings: Fields }),
  v.object({ type: v.literal('drop'), item: v.string() }),
]);

export async function control(call: Call, body: unknown): Promise<Outcome> {
  const { control: given } = v.parse(v.object({ control: Control }), body);
  const [{ key }, queue] = await Promise.all([entityIn(call), queueIn(call)]);
  switch (given.type) {
    case 'pause':
      return pauseKey(queue, key);
    case 'resume':
      return resumeKey(queue, key, call.world.clock);
    case 'configure':
      return configureKey(queue, key, given.settings);
    case 'drop':
      return dropItems(queue, key, given.item);
  }
}
