// Orders of three steps, whose context holds many lines. Field names and words recur in them, as in
// the JSON of an application, while ids and numbers are random.
import { randomBytes, randomInt } from 'node:crypto';
import { assign, setup } from 'xstate';
import { defineKind, step } from '../support/build.mjs';
import { serve } from './node.mjs';

const CALLERS = 10;
const STEPS = ['reserve', 'charge', 'ship'];
const WORDS = `black blue white green small large cotton steel wooden folding outdoor kitchen chair
table lamp shelf cable charger bottle jacket with without for and pack set spare cover`.split(/\s/);

const stage = (id, index) => ({
  invoke: {
    id,
    src: 'work',
    onDone: {
      target: STEPS[index + 1] ?? 'finished',
      actions: assign({ done: ({ context }) => context.done + 1 }),
    },
  },
});

const machine = setup({ actors: { work: step(() => new Promise(setImmediate)) } }).createMachine({
  context: ({ input }) => ({ done: 0, lines: input }),
  initial: STEPS[0],
  states: {
    ...Object.fromEntries(STEPS.map((id, index) => [id, stage(id, index)])),
    finished: { type: 'final' },
  },
  output: ({ context }) => context.done,
});

function line() {
  return {
    id: randomBytes(8).toString('hex'),
    sku: `SKU-${randomInt(100_000)}`,
    description: Array.from({ length: 8 }, () => WORDS[randomInt(WORDS.length)]).join(' '),
    quantity: randomInt(1, 10),
    price: { cents: randomInt(100, 50_000), currency: 'EUR' },
    addedAt: new Date(Date.UTC(2026, 0, 1) + randomInt(2 ** 31)).toISOString(),
  };
}

/** Lines whose JSON has about this size. */
function linesOf(kilobytes) {
  const lines = [];
  for (let bytes = 0; bytes < kilobytes * 1_000; bytes += JSON.stringify(lines.at(-1)).length + 1) {
    lines.push(line());
  }
  return lines;
}

let orderCount = 0;

serve([defineKind({ name: 'orders', machine })], async (orders, count, kilobytes) => {
  // PostgreSQL compresses each value by itself, so the orders of a run can share their lines.
  const lines = linesOf(kilobytes);
  const end = orderCount + count;
  const call = async () => {
    while (orderCount < end) {
      orderCount += 1;
      const done = await (await orders.create(`o-${orderCount}`, lines)).result();
      if (done !== STEPS.length) throw new Error(`an order has run ${done} steps`);
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
});
