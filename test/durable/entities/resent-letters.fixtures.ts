import { assign, createMachine } from 'xstate';
import { EntityNodes, sender } from './entity-nodes.ts';

/** Accepts `add` only while it is open. */
const gate = createMachine({
  context: { seen: [] as unknown[] },
  initial: 'shut',
  on: {
    check: {
      actions: assign(({ event }) => {
        throw new Error(`${event.card.number} is no card`);
      }),
    },
  },
  states: {
    shut: { on: { open: 'open' } },
    open: {
      on: { add: { actions: assign({ seen: ({ context, event }) => [...context.seen, event] }) } },
    },
  },
});

/** n1 serves, and n2 only asks. */
export async function start() {
  const site = await EntityNodes.start(
    (life) =>
      life.name === 'n1'
        ? [
            { name: 'gates', machine: gate },
            { name: 'senders', machine: sender(life, 'gates') },
          ]
        : [],
    2,
  );
  const tell = async (to: string, events: readonly object[]) => {
    await site.outcome(site.get('senders', 's').ask({ type: 'tell', to, events }));
    await site.sim.advance(1_000);
  };
  const gates = site.of('gates', 'n2');
  const numbers = async (page = {}) =>
    (await site.sim.settle(gates.deadLetters(page))).map(({ event }) =>
      Reflect.get(event ?? {}, 'n'),
    );
  const open = (key: string) => site.outcome(site.get('gates', key).ask({ type: 'open' }));
  return { site, gates, tell, numbers, open };
}
