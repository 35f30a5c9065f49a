import {
  type DebounceOptions,
  debounced,
  defineKind,
  entities,
} from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';

export const DAY_MS = 86_400_000;

export type Edit = { text: string; ms?: number; password?: string };

export function indexKind(calls: string[] = [], stepOptions = {}) {
  const machine = sequence<Edit>()
    .sleep('work', ({ ms = 0 }) => ms)
    .step(
      'index',
      ({ input: { text } }) => {
        calls.push(text);
        if (text === 'broken') throw new Error('status 500');
      },
      { retries: 0, ...stepOptions },
    )
    .done();
  return defineKind({ name: 'index', machine });
}

export async function start(options: DebounceOptions = { quietMs: 1_000 }, stepOptions = {}) {
  const calls: string[] = [];
  const job = indexKind(calls, stepOptions);
  const kind = debounced(job, options);
  const site = await KindNode.start([job, kind]);
  const { sim } = site;
  const key = () => entities<typeof kind>(sim.node('n1').cluster, { name: kind.name }).get('home');
  const post = async (input: Edit, thenMs = 0) => {
    await sim.settle(key().post({ type: 'run', input }));
    await sim.advance(thenMs);
  };
  const jobs = () => sim.settle<{ key: string; value: string }[]>(site.of(job).list());
  return { site, sim, job, kind, calls, key, post, jobs };
}
