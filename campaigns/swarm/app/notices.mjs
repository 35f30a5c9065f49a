// The jobs that `ifFailed` starts. Each records the failure that it is about.
import { idOf } from '../plan/jobs.mjs';

/** With `once`, all failures of a run share one key. */
export function withNotice({ kind, world }, built) {
  const { ifFailed } = kind.options;
  if (!ifFailed) return built;
  return world.chartmesh.ifFailed(built, 'notices', (data, { step }) => {
    const id = idOf(kind.name, data);
    const fixed = ifFailed === 'once' && { key: encodeURIComponent(id), ifExists: 'keep' };
    return { input: { id, step }, ...fixed };
  });
}

export function noticeMachineOf({ chartmesh, diary }) {
  // A crash may repeat the step, but under the same idempotency key.
  const notify = async ({ input, key }) => void diary.notices.set(key, input);
  return chartmesh.sequence().step('notify', notify).done();
}
