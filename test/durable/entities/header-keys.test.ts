/** A generated idempotency key fits into an HTTP header, whatever the key of its entity is. */
import { expect, test } from 'vitest';
import { fromPromise } from 'xstate';
import { defineKind, invocationKey } from '../../../src/durable/index.ts';
import { runEntity, sequence, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

const HASHED = /^bills\/[0-9a-f]{16}\/[\w-]{8}#\d$/;

test.for([
  ['short ASCII', 'ann lee/7', /^bills\/ann lee\/7\/[\w-]{8}#\d$/],
  ['not ASCII', 'Łukasz', HASHED],
  ['long', 'a'.repeat(300), HASHED],
] as const)(
  "if an entity's key is %s, its steps, promises and actions get keys that fit, and its child is still named after it",
  async ([, name, form]) => {
    const keys: unknown[] = [];
    const child = defineKind({ name: 'mails', machine: sequence().sleep('rest', 1).done() });
    const actors = {
      charge: step(({ key }) => new Promise(() => keys.push(key))),
      book: fromPromise(async ({ self }) => keys.push(invocationKey(self))),
      mail: runEntity('mails' as never, { cancel: null }),
    };
    const machine = machineWith(actors, {
      entry: ({ key }) => keys.push(key),
      invoke: Object.keys(actors).map((src) => ({ id: src, src })),
    });
    const kind = defineKind({ name: 'bills', machine });
    const site = await KindNode.start([kind, child]);
    await site.create(kind, name);
    await site.sim.advance(2_000);
    expect(keys).toEqual(Array(3).fill(expect.stringMatching(form)));
    await site.crash();
    await site.sim.advance(20_000);
    expect([keys.length, new Set(keys).size]).toEqual([4, 3]);
    expect(await site.run(site.of(child).list())).toMatchObject([
      { key: expect.stringMatching(`^${name}\\.`) },
    ]);
  },
);
