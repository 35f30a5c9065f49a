import { onTestFinished } from 'vitest';
import { debounced, defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { testEntities } from '../../../src/testing/index.ts';

type Input = { revision: number; rows?: readonly object[] };

export function kindsWith(options: { mayFail?: 'always' }) {
  const machine = sequence<Input>()
    .step('index', () => {}, { retries: 0, ...options })
    .done();
  const job = defineKind({ name: 'index', machine });
  return [job, debounced(job)] as const;
}

/** Runs revision 1, whose step throws, and then revision 2. Returns the attempted revisions. */
export async function attempts(options: { mayFail?: 'always' }, rows: readonly object[]) {
  const kinds = kindsWith(options);
  const revisions: number[] = [];
  const index = ({ input }: { input: Input }) => {
    revisions.push(input.revision);
    if (input.revision === 1) throw new Error('fetch failed');
  };
  const t = await testEntities({ kinds, steps: { index } });
  onTestFinished(() => t.dispose());
  for (const input of [{ revision: 1, rows }, { revision: 2 }]) {
    await t.of(kinds[1]).get('home').post({ type: 'run', input });
    await t.skip(5_000);
  }
  return revisions;
}
