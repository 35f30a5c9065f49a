// The entities for the upgrade tests, and a load generator for them. Each build runs this same
// program, which uses only the public API.
import { appendFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

const LEDGERS = 7;
const TELLERS_OF_A_LANE = 3;
/**
 * The pause between two asks, which leaves CPU time for the nodes that start and stop meanwhile.
 */
const PAUSE_MS = 50;
/** Only an ask that hangs needs so long, even on a busy machine. */
const ASK_LIMIT_MS = 30_000;

export function createKinds(parts) {
  const { cluster, durable } = parts;
  const kinds = new Map();
  const of = (name) => kinds.get(name);
  const use = (name) => durable.entities(cluster, { name });
  /**
   * The releases up to 1.3.0 use their form without `defineKind`. Later builds use its documented
   * replacement, which must open the same records.
   */
  const host = (name, machine, store) => {
    if (/^[01]\./.test(parts.build)) return durable.entities(cluster, { name, machine, store });
    const kind = durable.defineKind({ name, machine, input: (key) => ({ key }) });
    return durable.entities(cluster, kind, { store });
  };
  return {
    of,
    async serve(place, names) {
      const store = await parts.openStore(place.store);
      for (const [name, machine] of Object.entries(machinesOf(parts, place, of))) {
        kinds.set(name, names.includes(name) ? host(name, machine, store) : use(name));
      }
      await Promise.all([...kinds.values()].map(({ started }) => started));
    },
    ...loadOn(of),
  };
}

function machinesOf({ build, chartmesh: { reply }, durable, xstate }, place, of) {
  const { assign, createMachine, forwardTo, fromPromise, sendParent, sendTo, setup } = xstate;
  const isRelease = build !== 'today';
  const record = (what, key) =>
    appendFileSync(place.effects, `${JSON.stringify({ build, what, key })}\n`);

  /**
   * Actions run after their state is stored. So a process that ends here leaves exactly that
   * state, and nothing that would follow from it.
   */
  const crash = ({ event, key }) => {
    if (!event.crash) return;
    record('crash', key);
    if (isRelease) process.kill(process.pid, 'SIGKILL');
  };

  /** Adds this build to `builds`, the list of all builds that have run an event of the entity. */
  const sign = assign({ builds: ({ context }) => [...new Set([...context.builds, build])] });

  /** A teller passes each event on to the ledger `to`, and notes its number. */
  const ledgerOf = ({ event }) => of('ledgers').get(event.to);
  const tellers = setup({
    actions: {
      sign,
      count: assign({ sent: ({ context, event }) => [...context.sent, event.n] }),
      tell: sendTo(ledgerOf, ({ context, event: { type, n, crash } }) => ({
        type,
        n,
        crash,
        from: context.key,
      })),
      passOn: sendTo(ledgerOf, ({ context, event }) => ({ ...event, from: context.key })),
      confirm: reply(({ event }) => ({ n: event.n, by: build })),
      fail: assign(() => {
        if (isRelease) throw new Error('a fault of the release');
        return {};
      }),
    },
    // The delay must outlast the write of `break`, or release 0.1.0-b can halt in the former
    // state.
    delays: { moment: 2_000 },
  }).createMachine({
    context: ({ input: { key } }) => ({ key, sent: [], builds: [] }),
    initial: 'open',
    on: {
      note: { actions: ['sign', 'count', 'tell', 'confirm'] },
      question: { actions: ['sign', 'count', 'passOn'] },
      keep: { actions: ['sign', 'count', 'passOn'] },
    },
    states: {
      open: { on: { break: 'breaking' } },
      breaking: { after: { moment: { target: 'mended', actions: 'fail' } } },
      mended: {},
    },
  });

  /** A ledger lists the numbers that it gets, by sender. */
  const ledgers = setup({
    actions: {
      sign,
      crash,
      list: assign({
        got: ({ context: { got }, event: { from, n } }) => ({
          ...got,
          [from]: [...(got[from] ?? []), n],
        }),
      }),
      confirm: reply(({ event }) => ({ n: event.n, by: build })),
      keep: assign({ asker: ({ event }) => event.replyTo }),
      answer: sendTo(
        ({ context }) => context.asker,
        ({ event }) => ({ type: 'answered', text: event.text }),
      ),
    },
  }).createMachine({
    context: { got: {}, asker: null, builds: [] },
    on: {
      note: { actions: ['sign', 'list', 'crash'] },
      question: { actions: ['sign', 'list', 'confirm', 'crash'] },
      keep: { actions: ['sign', 'list', 'keep'] },
      answer: { actions: 'answer' },
    },
  });

  /** Never ends in the release, so it is under way when that process is killed. */
  const charge = fromPromise(({ input: what, self }) => {
    record(what, durable.invocationKey(self));
    return isRelease ? new Promise(() => {}) : Promise.resolve('receipt');
  });

  const parcel = setup({ actors: { charge } }).createMachine({
    context: { grams: 0 },
    initial: 'packing',
    states: {
      packing: {
        on: {
          pack: { actions: assign({ grams: ({ context, event }) => context.grams + event.grams }) },
          ship: 'franking',
        },
      },
      franking: { invoke: { id: 'postage', src: 'charge', input: 'postage', onDone: 'shipped' } },
      shipped: {
        type: 'final',
        entry: sendParent(({ context }) => ({ type: 'shipped', grams: context.grams })),
      },
    },
  });

  const courier = createMachine({
    initial: 'out',
    states: {
      out: { on: { knock: 'there' } },
      there: { on: { knock: 'in' } },
      in: { type: 'final' },
    },
  });

  const log = (textOf) => assign({ log: (args) => [...args.context.log, textOf(args.event)] });
  const orders = setup({
    actors: { charge, parcel, courier },
    actions: { crash, count: reply(({ context }) => context.log.length) },
    delays: { soon: 500, month: 30 * 86_400_000 },
  }).createMachine({
    context: { log: [], parcel: null },
    output: ({ context }) => context.log,
    initial: 'open',
    on: {
      add: { actions: [log(({ text }) => text), 'count'] },
      wrap: { actions: assign({ parcel: ({ spawn }) => spawn('parcel', { id: 'parcel' }) }) },
      pack: { actions: forwardTo('parcel') },
      ship: { actions: forwardTo('parcel') },
      shipped: { actions: log(({ grams }) => `shipped ${grams} g`) },
    },
    states: {
      open: {
        on: {
          reserve: 'reserved',
          pay: 'paying',
          deliver: 'delivering',
          close: 'closed',
          remind: {
            target: 'reminding',
            actions: [
              sendTo(
                () => of('ledgers').get('l'),
                { type: 'note', from: 'order', n: 1 },
                { delay: 'soon' },
              ),
              'crash',
            ],
          },
        },
      },
      reserved: { after: { month: 'closed' } },
      reminding: { after: { soon: { target: 'open', actions: log(() => 'reminded') } } },
      paying: {
        invoke: {
          id: 'payment',
          src: 'charge',
          input: 'payment',
          onDone: { target: 'open', actions: log(({ output }) => output) },
        },
      },
      delivering: {
        invoke: {
          id: 'courier',
          src: 'courier',
          onDone: { target: 'open', actions: log(() => 'delivered') },
        },
        on: { knock: { actions: forwardTo('courier') } },
      },
      closed: { type: 'final' },
    },
  });

  return { tellers, ledgers, orders };
}

/**
 * The load generator. Each lane (a loop of asks) alternates between events that the teller answers
 * and events that it forwards for the ledger to answer, with and without `once`.
 */
function loadOn(of) {
  const asked = [];
  let counts = [];
  let lanes = [];
  let isOn = false;

  async function run([lane, first], index) {
    for (let n = first; isOn; n += 1) {
      const teller = `${lane}-${n % TELLERS_OF_A_LANE}`;
      const to = `l${(lane.charCodeAt(0) + (n % TELLERS_OF_A_LANE)) % LEDGERS}`;
      const event = { type: n % 2 === 0 ? 'note' : 'question', n, to };
      const once = n % 4 < 2 ? undefined : `${lane}-${n}`;
      const startedMs = performance.now();
      const answer = await of('tellers')
        .get(teller)
        .ask(event, { once, timeoutMs: ASK_LIMIT_MS })
        .catch(({ reason, message }) => ({ failed: reason, message }));
      asked.push({
        teller,
        event,
        once,
        answer,
        tookMs: Math.round(performance.now() - startedMs),
      });
      counts[index] += 1;
      await pause(PAUSE_MS);
    }
  }

  return {
    startLoad(firsts) {
      isOn = true;
      counts = Object.keys(firsts).map(() => 0);
      lanes = Object.entries(firsts).map(run);
    },
    progress: () => ({
      count: Math.min(...counts),
      failed: asked.filter(({ answer }) => answer?.failed),
    }),
    async stopLoad() {
      isOn = false;
      await Promise.all(lanes);
      return asked.splice(0);
    },
  };
}
