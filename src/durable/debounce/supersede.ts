/**
 * Cancels the job of a debounced key if it is halted. A halted job neither notifies its parent nor
 * reads its inbox, so the key sends the command of `retry(key, { event })`. The job's node applies
 * that command only to a halted job, and refuses it if an `atMostOnce` step has an unknown outcome.
 */
import { fromPromise } from 'xstate';
import { DebounceBlockedError, JobSupersededError } from '../../errors/debounce.ts';
import { fieldsOf } from '../../fields.ts';
import { hostOf } from '../executor/logic/hosts.ts';
import { KEYLESS } from '../machine/keyless.ts';

const ABORT = { type: 'cancel', abort: true };

/** The reasons with which a halted job itself refuses the command. */
const REFUSALS: readonly unknown[] = ['unexpected', 'invalid', 'threw', 'finished', 'not_storable'];

/** The input is the job, as `kind/key`. */
const cancelIfHalted = fromPromise<void, string>(async ({ input: job, self }) => {
  const host = hostOf(self);
  const slash = job.indexOf('/');
  try {
    const wasHalted = await host.intervene?.(job.slice(0, slash), job.slice(slash + 1), ABORT);
    if (wasHalted) host.warn(new JobSupersededError(job));
  } catch (error) {
    // Any other reason means that the job is unavailable. Nodes report that themselves,
    // and the key tries again.
    const { reason, cause = error } = fieldsOf(error);
    const isUnreadable = reason === 'unreadable';
    if (isUnreadable || REFUSALS.includes(reason))
      host.warn(new DebounceBlockedError(job, cause, isUnreadable));
  }
});

/** A check must not advance the key's counter, by which a repair finds the key's latest job. */
export const supersede = Object.assign(cancelIfHalted, { [KEYLESS]: true });
