/** `explore` warns if an invariant has passed on an entity that had expired. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { explore } from '../../../src/testing/index.ts';

const DAY_MS = 86_400_000;
const machine = createMachine({
  initial: 'open',
  states: {
    open: { on: { lose: 'lost', close: 'closed' } },
    lost: { type: 'final' },
    closed: { type: 'final' },
  },
});
const weekly = defineKind({ name: 'orders', machine, forgetAfterMs: 7 * DAY_MS });

/** The outcome of a search in which an order gets the event, and the warnings about expiry. */
async function search(
  type: 'lose' | 'close' | 'forget',
  { key = 'o-1', forMs = 0, prune = true, orders = weekly } = {},
) {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => emitWarning.mockRestore());
  const outcome = await explore(
    {
      kinds: [orders],
      start: async ({ of, will }) => {
        await of(orders).create('o-1');
        will('the order ends', () =>
          type === 'forget' ? of(orders).forget('o-1') : of(orders).get('o-1').post({ type }),
        );
      },
      atEnd: { 'no order is lost': ({ state }) => state(orders, key)?.value !== 'lost' },
      ...(forMs > 0 && { forMs }),
    },
    { faults: 0, prune },
  ).then(
    () => 'passes',
    ({ reason }) => reason,
  );
  return [outcome, ...emitWarning.mock.calls];
}

test.for([true, false])(
  '`explore` warns once, naming the invariant, if it passed on an entity that `forgetAfterMs` had deleted, with prune: %s',
  async (prune) => {
    expect(await search('lose', { prune })).toEqual([
      'passes',
      [
        expect.stringMatching(
          /"no order is lost" saw no state of an entity of 'orders'.*forgetAfterMs/,
        ),
        { code: 'CHARTMESH_EXPIRED_STATE' },
      ],
    ]);
  },
);

test('with a `forMs` shorter than `forgetAfterMs`, `explore` finds the violation and does not warn of expiry', async () => {
  expect(await search('lose', { forMs: DAY_MS })).toEqual(['violation']);
  expect(await search('close', { forMs: DAY_MS })).toEqual(['passes']);
});

test('`explore` does not warn of expiry for an entity that was explicitly forgotten or never created', async () => {
  expect(await search('forget', { prune: false })).toEqual(['passes']);
  expect(await search('close', { key: 'o-2' })).toEqual(['passes']);
});

test.for([true, false])(
  'the warning of `explore` names `forgetSoonerMs` if the kind has that option, with prune: %s',
  async (prune) => {
    const orders = defineKind({ name: 'orders', machine, forgetSoonerMs: { lost: 1_000 } });
    expect(await search('lose', { orders, prune, forMs: DAY_MS })).toEqual([
      'passes',
      [expect.stringContaining('because forgetSoonerMs or forgetAfterMs had'), expect.anything()],
    ]);
  },
);

test('`explore` tells states apart by their stored replies with `forgetSoonerMs`, as with `forgetAfterMs`', async () => {
  const flipping = createMachine({
    initial: 'on',
    states: { on: { on: { flip: 'off' } }, off: { on: { flip: 'on' } }, done: { type: 'final' } },
  });
  const runsWith = async (retention: object) => {
    const kind = defineKind({ name: 'lamps', machine: flipping, ...retention });
    const { runs } = await explore(
      {
        kinds: [kind],
        start: async ({ of, will }) => {
          await of(kind).create('a');
          const flip = () => of(kind).get('a').ask({ type: 'flip' });
          for (const name of 'abc') will(name, () => flip().catch(() => {}));
        },
        always: { 'it never finishes': ({ state }) => state(kind, 'a')?.value !== 'done' },
      },
      { faults: 2 },
    );
    return runs;
  };
  const sooner = await runsWith({ forgetSoonerMs: { done: 1_000 } });
  expect(sooner).toBe(await runsWith({ forgetAfterMs: 1_000 }));
  expect(sooner).toBeGreaterThan(await runsWith({}));
});
