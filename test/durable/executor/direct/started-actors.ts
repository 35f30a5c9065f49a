import { onTestFinished } from 'vitest';
import { Actor } from 'xstate';

/**
 * Lists the jobs, as `kind/key`, for which XState starts a root actor during this test. A spy would
 * keep each actor in memory.
 */
export function startedActors(): string[] {
  const started: string[] = [];
  const { start } = Actor.prototype;
  Actor.prototype.start = function () {
    if (this.getSnapshot()?.machine?.id === 'sequence') started.push(this.id);
    return start.call(this);
  };
  onTestFinished(() => {
    Actor.prototype.start = start;
  });
  return started;
}
