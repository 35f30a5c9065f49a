// A queue of empty jobs, which are created with `wait: false` and run under a concurrency limit.
import { defineKind, entities, limit, sequence } from '../support/build.mjs';

export function serveQueue(cluster, concurrency) {
  let work;
  let added = 0;
  const options = { limit: limit('jobs', { concurrency }), timeoutMs: 600_000 };
  const machine = sequence()
    .step('run', () => work(), options)
    .done();
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine, forgetAfterMs: 86_400_000 }));
  const add = () => {
    added += 1;
    return jobs.create(`job-${added}`, { to: `user-${added}@example.com` }, { wait: false });
  };
  return {
    /** Adds jobs, and resolves when the function of each has run. */
    async drain(count) {
      await jobs.started;
      let left = count;
      const drained = new Promise((resolve) => {
        work = () => {
          left -= 1;
          if (left === 0) resolve();
        };
      });
      await Promise.all([...Array.from({ length: count }, add), drained]);
    },
  };
}
