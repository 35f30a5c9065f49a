/** The types of histories. Each marked line must not compile, and all others must. Nothing runs. */
import { Cluster } from 'chartmesh';
import { defineKind, entities, type HistoryEntry, memoryStore } from 'chartmesh/durable';
import type { ReplyTo } from 'chartmesh/machine';
import { setup } from 'xstate';

const machine = setup({
  types: {
    events: {} as { type: 'pay'; cents: number; replyTo?: ReplyTo<string> } | { type: 'cancel' },
    emitted: {} as { type: 'sold'; cents: number },
  },
}).createMachine({});

const kind = defineKind({ name: 'orders', machine, history: { keepMs: 1 }, feeds: ['sales'] });
// @ts-expect-error a history needs a retention time
defineKind({ name: 'orders', machine, history: true });
// @ts-expect-error only defineKind has a history
entities(Cluster, { name: 'orders', machine, store: memoryStore(), history: { keepMs: 1 } });

const order = entities<typeof kind>(Cluster, { name: 'orders' }).get('o-17');
// @ts-expect-error the page cursor is the number of a transition
order.history({ after: 'o-16' });

const entries: HistoryEntry<typeof kind>[] = await order.history({ after: 3, limit: 10 });
for (const { event, emitted, at } of entries) {
  at satisfies Date;
  if (event.type === 'pay') event.cents satisfies number;
  if (event.type === 'xstate.init') continue;
  // @ts-expect-error an entry has no replyTo
  if (event.type === 'pay') event.replyTo.send('late');
  // @ts-expect-error the machine accepts no event of this type
  if (event.type === 'ship') continue;
  for (const fact of emitted) {
    if (fact.type === 'sold') fact.cents satisfies number;
    // @ts-expect-error the machine emits nothing of this type
    if (fact.type === 'paid') break;
  }
}
