// Makes a campaign cover both paths of a job. A job has XState's actors while an inspector is
// attached, and attaching one moves the loaded jobs to actors, whatever they are doing.

/** An inspector receives every actor of its node, which is too slow to repeat for each failure. */
const PAUSE_MS = 1_000;
/** Jobs often fail together. By this time, they are all in their backoff. */
const DELAY_MS = 100;

/**
 * With a quarter of the seeds, all jobs have actors. With another quarter, the loaded jobs move to
 * actors whenever one of them has failed an attempt. The other seeds run as in production.
 */
export function varyJobPaths({ cluster, clock }, seed) {
  // Early releases have no `attachInspector`.
  const attach = () => cluster.attachInspector?.(() => {});
  if (seed % 4 === 0) attach();
  if (seed % 4 !== 1) return;
  let movedAt = Number.NEGATIVE_INFINITY;
  cluster.events$.subscribe(({ type }) => {
    if (type !== 'step.failed' || clock.now() < movedAt + PAUSE_MS) return;
    movedAt = clock.now();
    clock.setTimeout(() => attach()?.(), DELAY_MS);
  });
}
