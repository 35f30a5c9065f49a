/** A debounced key in each of its states, as their first release wrote them. */
import { expect } from 'vitest';
import { debounced, defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { LocalNode } from '../../support/local-node.ts';
import { testSample } from './sample-rows.ts';

testSample('debounced-1', async (store) => {
  const { cluster } = await LocalNode.start({ nodeName: 'later', store });
  const indexed: Record<string, string[]> = {};
  const machine = sequence<{ page: string; text: string; ms?: number }>()
    .sleep('work', ({ ms = 0 }) => ms)
    .step('index', ({ input: { page, text } }) => {
      indexed[page] = [...(indexed[page] ?? []), text];
    })
    .done();
  const job = defineKind({ name: 'index', machine });
  await entities(cluster, job).started;
  const soon = entities(cluster, debounced(job));
  for (const page of ['idle', 'refused', 'stale', 'expired'])
    await soon.get(page).post({ type: 'run', input: { page, text: 'new' } });
  // Each key is named after its stored state. The first job of `checked` is halted.
  await expect
    .poll(() => indexed)
    .toEqual({
      idle: ['new'],
      waiting: ['first'],
      latest: ['first'],
      outdated: ['first', 'second'],
      checking: ['first', 'second'],
      checked: ['second'],
      refused: ['new'],
      stale: ['new'],
      expired: ['new'],
    });
});
