/** Replicas of the service `search` that do not keep up, for the tests of the tools. */
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import type { LocalCluster } from '../../src/index.ts';

/** Makes a call for which nobody waits. */
function begin({ actors }: LocalCluster, method: string, timeoutMs: number): void {
  actors
    .service('search')
    .ask(method, undefined, { timeoutMs })
    .catch(() => {});
}

/** A promise for which calls wait until `open` is called, or until the end of the test. */
function gate() {
  let open = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  onTestFinished(open);
  return { open, opened };
}

/** Leaves one call running and two waiting, after three others have failed as they waited. */
export async function serveOverloaded(cluster: LocalCluster): Promise<void> {
  const { opened } = gate();
  const methods = { find: () => opened, count: () => 1 };
  await cluster.actors.serve('search', methods, { concurrency: 1 });
  for (let count = 0; count < 3; count += 1) begin(cluster, 'find', 600_000);
  for (let count = 0; count < 3; count += 1) {
    await cluster.actors
      .service('search')
      .ask('find', undefined, { timeoutMs: 200 })
      .catch(() => {});
  }
}

/** Ten calls of a method without `concurrency` end well after their callers have timed out. */
export async function serveOverrunning({ actors }: LocalCluster): Promise<void> {
  const { open, opened } = gate();
  await actors.serve('search', { find: () => opened });
  const ask = () => actors.service('search').ask('find', undefined, { timeoutMs: 500 });
  await Promise.allSettled(Array.from({ length: 10 }, ask));
  // A call counts only if it outlasts its caller by a tenth of the timeout.
  await sleep(200);
  open();
}
