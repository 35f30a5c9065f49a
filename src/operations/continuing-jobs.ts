/**
 * A job takes `cancel` even if its step has begun, and that step then continues with all its
 * retries. So the delivery of the event does not tell an operator that the job has ended.
 */
import type { AskOptions } from '../actors/association/association.ts';
import { fieldsOf } from '../fields.ts';
import { isCancelPending, isJob } from '../inventory/job-trace.ts';
import type { Handle } from './handles.ts';

/** Finds the jobs of one kind that continue after an event has been delivered to them. */
export class ContinuingJobs {
  /** The keys of the jobs that continue. */
  readonly keys: string[] = [];
  /** The number of entities that could not be read, and so may continue too. */
  unchecked = 0;
  readonly #options: AskOptions;
  #mayContinue: boolean;

  constructor(event: unknown, options: AskOptions = {}) {
    this.#mayContinue = fieldsOf(event).type === 'cancel';
    this.#options = options;
  }

  /** Call it after the entity has taken the event. It never rejects: the event has arrived. */
  async check(handle: Handle, key: string): Promise<void> {
    if (!this.#mayContinue) return;
    try {
      const snapshot = await handle.get(key).snapshot(this.#options);
      // The other entities of this kind are not jobs either, so they need not be read.
      if (snapshot !== undefined && !isJob(snapshot)) this.#mayContinue = false;
      if (isCancelPending(snapshot)) this.keys.push(key);
    } catch {
      this.unchecked += 1;
    }
  }
}
