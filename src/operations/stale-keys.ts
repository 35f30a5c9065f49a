/** What the commands and the console share to repair the stale keys of `debounced`. */
import type { AskOptions } from '../actors/association/association.ts';
import { DRY_RERUN } from '../durable/command-options.ts';
import { EntityError } from '../errors/durable.ts';
import { SUPERSEDED } from '../errors/matched-texts.ts';
import { thrownText } from '../errors/short-text.ts';
import type { Handle } from './handles.ts';

/** Why a retry was refused, if the entity itself has refused it. */
function refusalIn(error: unknown): string | undefined {
  const isRefusal = error instanceof EntityError && error.reason === 'unexpected';
  return isRefusal ? thrownText(error.cause) : undefined;
}

/** Counts the failed jobs that a bulk retry skips, because their keys have moved on. */
export class SupersededJobs {
  count = 0;

  /** Resolves to false for a superseded job, which needs no retry. */
  async skip(retry: Promise<boolean>): Promise<boolean> {
    try {
      return await retry;
    } catch (error) {
      if (!refusalIn(error)?.startsWith(SUPERSEDED)) throw error;
      this.count += 1;
      return false;
    }
  }
}

/**
 * Why a debounced key would refuse to run the input of `job` again, or that of its latest job.
 * Undefined if it would accept, or if that is not known now.
 */
export function rerunRefusal(
  keys: Handle,
  key: string,
  job: string | undefined,
  options: AskOptions,
): Promise<string | undefined> {
  const dryRun = { ...options, [DRY_RERUN]: { job } };
  return keys.retry(key, dryRun).then(() => undefined, refusalIn);
}
