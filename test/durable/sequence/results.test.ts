/** Results of steps that a record cannot store as they are. */
import { expect, onTestFinished, test } from 'vitest';
import { assign } from 'xstate';
import { type AnyKind, defineKind, entities } from '../../../src/durable/index.ts';
import { sequence, step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { KindNode, machineWith } from '../entities/kind-node.ts';

class Row {
  constructor(fields: object) {
    Object.assign(this, fields);
  }
}
class Cart extends Row {
  get total() {
    return 7;
  }
}
class BigCart extends Cart {}
const price = new Row({ toJSON: () => '1.50' });
const loop = new Row({});
Object.assign(loop, { next: loop });
const endless = (): Row => new Row({ toJSON: endless });
const saving = (result: unknown) => sequence().step('save', () => result);

async function ran(machine: AnyKind['machine']) {
  const kind = defineKind({ name: 'jobs', machine });
  const site = await KindNode.start([kind]);
  for (const key of ['a', 'b']) await site.create(kind, key);
  const warnings = site.troubles.filter((text) => text.includes('The result of'));
  return { ...(await site.snapshot(kind, 'a')), warnings };
}

test('class instances in the result of a step are converted to plain data for the next part, and the node warns once', async () => {
  const kept = { at: new Date(5), bytes: Buffer.from('a'), count: 1n };
  const row = new Row({ ...kept, prices: new Map([['a', new Set([price])]]), parse: () => {} });
  const { output, warnings } = await ran(
    saving({ email: 'a@b', rows: [row] }).done(({ save }) => save),
  );
  expect(output.value).toEqual({
    email: 'a@b',
    rows: [{ ...kept, bytes: expect.any(Uint8Array), prices: new Map([['a', new Set(['1.50'])]]) }],
  });
  expect(warnings).toEqual([
    expect.stringMatching(/converted.*save\.rows\[0\] is an instance of Row/),
  ]);
});

test('the outputs of `each` and `invoke` are also converted to plain data', async () => {
  const { context } = await ran(
    sequence()
      .each(
        'all',
        () => [null, 1],
        ({ input }) => input && price,
      )
      .invoke(
        'one',
        () => 0,
        step(async () => price),
      )
      .done(() => 0),
  );
  expect(context.results).toEqual({ all: [null, '1.50'], one: '1.50' });
});

test.for<[string, unknown]>([
  ['save.cart is an instance of a class with getters', { price, cart: new BigCart({ a: 1 }) }],
  ['save.client.apiKey is inside a class instance', new Row({ client: { apiKey: 'k' } })],
  ['save.clients[0].apiKey is inside', new Row({ clients: [{ apiKey: 'k' }] })],
  ['save.rows[0].apiKey is inside', new Row({ rows: [new Row({ apiKey: 'k' })] })],
  ['save.rows[0].db.apiKey is inside', new Row({ rows: [{ db: new Row({ apiKey: 'k' }) }] })],
  ['save is a class instance without public fields', new WeakMap()],
  ['save.next is a circular reference', loop],
  ['save is nested too deeply', endless()],
  ['save.close is a function', { price, close: () => {} }],
  ['save is a set whose items would become equal', new Set([price, '1.50'])],
  ['reading save threw', new Row({ toJSON: () => JSON.parse('{') })],
  ['save is an instance of a class with getters', new Response('fine')],
])(
  'an unconvertible result halts the job, or is dropped if nothing can read it (%s)',
  async ([cause, result]) => {
    expect(await ran(saving(result).done(() => 0))).toMatchObject({
      halted: expect.stringContaining('context.results.save'),
      warnings: [expect.stringContaining(`cannot be stored, because ${cause}`)],
    });
    expect(await ran(saving(result).done())).toMatchObject({
      value: 'done',
      context: { results: { save: undefined } },
      warnings: [expect.stringContaining('is dropped')],
    });
  },
);

test.for<[string, unknown]>([
  ['save.sent[0] is a promise', new Cart({ loop, sent: [Promise.resolve()] })],
  ['save[1] is a Response with the status 502', [price, new Response('', { status: 502 })]],
  ['save is a function', () => {}],
  ['save is a generator', (function* () {})()],
])('a result halts the job even in the last part if %s', async ([cause, result]) => {
  expect(await ran(saving(result).done())).toMatchObject({
    halted: expect.stringContaining('cannot be stored'),
    warnings: [expect.stringContaining(cause)],
  });
});

test('`endUnless` does not end a job whose unstorable result was dropped', async () => {
  expect((await ran(saving(loop).endUnless('save').done())).value).toBe('done');
});

test('a last result that can be stored is kept', async () => {
  const { context, warnings } = await ran(saving({ token: 't' }).done());
  expect([context.results, warnings]).toEqual([{ save: { token: 't' } }, []]);
});

test('outside a sequence, onDone gets the class instance that a step returned, unconverted', async () => {
  const { context, warnings } = await ran(
    machineWith(
      { save: step(async () => price) },
      {
        invoke: {
          id: 'save',
          src: 'save',
          onDone: { actions: assign({ isSame: ({ event }) => event.output === price }) },
        },
      },
    ),
  );
  expect([context, warnings]).toEqual([{ isSame: true }, []]);
});

test("a class instance with a field in the node's `secretNames` is not converted, and halts the job", async () => {
  const kind = defineKind({ name: 'jobs', machine: saving(new Row({ wage: 1 })).done(() => 0) });
  const sim = createSimulation({ nodes: 1, config: { secretNames: ['wage'] } });
  onTestFinished(() => sim.dispose());
  sim.start();
  const job = await sim.settle(entities(sim.node('n1').cluster, kind).create('j'));
  await sim.advance(1_000);
  expect((await sim.settle(job.snapshot()))?.halted).toContain('context.results.save');
});

test('plain rows inside a class instance are converted even if their column names look like secrets', async () => {
  const row = { email: 'a@b', usage: { total_tokens: 12 } };
  const result = new Row({ rows: [{ ...row, reload: () => {} }], emptyRow: { email: null } });
  const { output } = await ran(saving(result).done(({ save }) => save));
  expect(output.value).toEqual({ rows: [row], emptyRow: { email: null } });
});
