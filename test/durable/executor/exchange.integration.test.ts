/** Two entities whose processes die at any time: each message arrives once, in order. */
import { expect, test } from 'vitest';
import { assign, createMachine, type MachineContext, sendTo } from 'xstate';
import { count, muteWarnings, tick } from './effect-recorder.ts';
import { type EntityProcess, entity, MemoryStore, openProcess } from './process.ts';
import { dice } from './script.ts';

muteWarnings();

/** `CHARTMESH_EXCHANGES=1000` sets the number of exchanges. */
const EXCHANGES = Number(process.env.CHARTMESH_EXCHANGES ?? 30);
const MESSAGES = 12;

const sender = createMachine({
  context: (): MachineContext => ({ n: 0 }),
  on: {
    GO: {
      actions: [
        count('n'),
        sendTo(entity('other'), ({ context }) => ({ type: 'GOT', n: context.n })),
      ],
    },
  },
});

const receiver = createMachine({
  context: (): MachineContext => ({ list: [] }),
  on: { GOT: { actions: assign({ list: ({ context, event }) => [...context.list, event.n] }) } },
});

/** Like a node, which retries its pending events in order when their process has died. */
class Asker {
  readonly open = new Set<string>();

  ask(shop: EntityProcess, ids: Iterable<string>): void {
    for (const id of ids) {
      this.open.add(id);
      void shop.ask({ type: 'GO' }, { id }).then(() => this.open.delete(id));
    }
  }
}

test('messages between two entities arrive once and in order, whenever the sender or the receiver crashes', async () => {
  for (let seed = 1; seed <= EXCHANGES; seed += 1) {
    const roll = dice(seed);
    const memory = new MemoryStore();
    const asker = new Asker();
    const openReceiver = () => openProcess(receiver, memory, { key: 'other' });
    let [from, to] = [openProcess(sender, memory), openReceiver()];
    /** The process dies before its next write, or after it. */
    const end = async (shop: EntityProcess) => {
      if (roll(2) === 0) shop.dieAfterWrite();
      else shop.die();
      await tick();
    };
    for (let n = 1; n <= MESSAGES; n += 1) {
      asker.ask(from, [`ask ${n}`]);
      if (roll(3) === 0) await tick();
      if (roll(4) === 0) {
        await end(from);
        from = openProcess(sender, memory);
        asker.ask(from, [...asker.open]);
      }
      if (roll(4) === 0) {
        await end(to);
        to = openReceiver();
      }
    }
    await tick();
    // The inbox poll finds the rows whose sender died before it could send a notification.
    to.entity.wakeForStoredWork(true);
    const list = Array.from({ length: MESSAGES }, (_, at) => at + 1);
    expect(await to.snapshot(), `seed ${seed}`).toMatchObject({ context: { list } });
    expect([[...asker.open], memory.inbox('other')], `seed ${seed}`).toEqual([[], []]);
  }
});
