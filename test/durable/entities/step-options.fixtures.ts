import type { Attempt } from './jobs.ts';

/** Imports a page each 100 ms, from its last checkpoint. */
export const importing = (pages: number) => async (attempt: Attempt) => {
  for (let page = Number(attempt.progress ?? 0); page < pages; page += 1) {
    await attempt.takes(100);
    attempt.report(page + 1);
  }
};
