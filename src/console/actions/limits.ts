/** The actions on a limit. */
import * as v from 'valibot';
import type { Limits } from '../../durable/limits.ts';
import { checkPauseMs } from '../../durable/permits/limit-queries.ts';
import { Forbidden } from '../access/user.ts';
import type { Outcome } from '../protocol/actions.ts';
import { type Call, PATIENTLY } from '../views/call.ts';
import { visibleError, visibleLimits } from '../views/limits.ts';

const ResumeBody = v.object({ limit: v.string() });
const PauseBody = v.object({ ...ResumeBody.entries, ms: v.optional(v.number()) });

export async function pause(call: Call, body: unknown): Promise<Outcome> {
  const { limit, ms } = v.parse(PauseBody, body);
  const options = { ...PATIENTLY, ms: checkPauseMs(ms), by: call.user.id };
  return change(call, limit, (limits) => limits.pause(limit, options));
}

export async function resume(call: Call, body: unknown): Promise<Outcome> {
  const { limit } = v.parse(ResumeBody, body);
  return change(call, limit, (limits) => limits.resume(limit, PATIENTLY));
}

/**
 * Pauses or resumes a limit, if the user may see all kinds that use it. A limit that the user may
 * not see gets the same refusal as one that does not exist.
 *
 * @throws Forbidden
 */
async function change({ world, user }: Call, name: string, act: (limits: Limits) => Promise<void>) {
  const fail = (error: unknown) => Promise.reject(visibleError(error, user));
  const limits = world.limits();
  if (user.kinds !== undefined) {
    // Read the limits afresh, because the cached list may lack a kind that has just begun to use
    // this one.
    const all = await limits.list(PATIENTLY).catch(fail);
    const limit = visibleLimits(all, user).find((each) => each.name === name);
    if (!limit) throw new Forbidden('you may not see this limit');
    if (limit.isShared) throw new Forbidden('a kind that you may not see also uses this limit');
  }
  await act(limits).catch(fail);
  return {};
}
