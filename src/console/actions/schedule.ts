/**
 * Sends an event to the scheduler of a kind. The request names the kind rather than its scheduler,
 * so the user's rights for that kind apply.
 */
import * as v from 'valibot';
import { fieldsOf } from '../../fields.ts';
import { SCHEDULER_KEY, schedulerNameOf } from '../../inventory/schedules.ts';
import type { Outcome } from '../protocol/actions.ts';
import { type Call, kindIn } from '../views/call.ts';

const Body = v.object({
  event: v.object({ type: v.picklist(['pause', 'resume', 'run']), at: v.optional(v.string()) }),
  once: v.string(),
});

export async function schedule(call: Call, body: unknown): Promise<Outcome> {
  const { event, once } = v.parse(Body, body);
  const { kind, total } = await kindIn(call);
  if (!total.schedules) return { noEffect: `The kind ${kind} has no schedule.` };
  const scheduler = await call.world.handleOf(schedulerNameOf(kind));
  try {
    await scheduler.deliver(SCHEDULER_KEY, event, { once, by: call.user.id });
    return {};
  } catch (error) {
    if (fieldsOf(error).reason !== 'no_transition') throw error;
    return { noEffect: `The schedule is ${event.type === 'pause' ? 'already' : 'not'} paused.` };
  }
}
