import { defer, forkJoin } from 'rxjs';
import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from '../entities/kind-node.ts';

test('a step result with the name of an input field is reported once, and takes precedence over that field', async () => {
  const machine = sequence()
    .step('user', () => 'Ada')
    .done(({ user }) => user);
  const kind = defineKind({ name: 'jobs', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'a', { userId: 7 });
  expect(site.troubles).toEqual([]);
  for (const key of ['b', 'c']) await site.create(kind, key, { user: 7 });
  expect(site.troubles).toEqual([expect.stringContaining("hides the field 'user'")]);
  expect((await site.snapshot(kind, 'b')).output.value).toBe('Ada');
});

const MACHINES = {
  'the last step': (run: () => unknown) => sequence().step('post', run).done(),
  'an earlier step': (run: () => unknown) => sequence().step('post', run).sleep('rest', 1).done(),
  'a step of a chart': (run: () => unknown) =>
    machineWith(
      { post: step(async () => run()) },
      {
        initial: 'posting',
        states: {
          posting: { invoke: { id: 'post', src: 'post', onDone: 'done' } },
          done: { type: 'final' },
        },
      },
    ),
};

test.for(Object.entries(MACHINES))(
  'if %s returns a list with an Observable, the node advises `forkJoin` once, which runs it',
  async ([, machineOf]) => {
    let requests = 0;
    const request$ = defer(async () => ++requests);
    const cold = defineKind({ name: 'cold', machine: machineOf(() => [request$]) });
    const fixed = defineKind({ name: 'fixed', machine: machineOf(() => forkJoin([request$])) });
    const site = await KindNode.start([cold, fixed]);
    await site.create(fixed, 'a');
    expect([requests, site.troubles]).toEqual([1, []]);
    for (const key of ['a', 'b']) await site.create(cold, key);
    expect(site.troubles).toEqual([expect.stringMatching(/'post'.*forkJoin/s)]);
    expect([requests, (await site.snapshot(cold, 'b')).value]).toEqual([1, 'done']);
  },
);
