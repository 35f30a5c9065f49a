// The API process sends events to rooms for half a minute, while a process follows each.
import { times } from '../lists.mjs';
import { follow, request } from './request.mjs';

export function chat(world, operation) {
  return Promise.all(
    times(operation.count, (index) => chatIn(world, `chat${operation.number}-${index}`, operation)),
  );
}

/** The calls of the API process to one room. */
export function roomCalls(world, key) {
  const { rooms } = world.api;
  const call = (type, send) => request(world, { type, kind: 'rooms', key }, send);
  return {
    open: (input, ifExists) =>
      call(ifExists ?? 'open', () =>
        rooms.create(key, input, ifExists && { ifExists }).then(() => {}),
      ),
    say: (event) => call('say', () => rooms.get(key).ask(event)),
    read: async () => (await call('read', () => rooms.get(key).snapshot())).value?.context,
  };
}

async function chatIn(world, key, operation) {
  const { spawn = false, rematch } = operation.options;
  const room = roomCalls(world, key);
  const opened = await room.open({ round: 'first', hasChildren: spawn });
  if (!opened.isAcknowledged) return;
  const node = world.callerOf(operation);
  const watch = follow(node, node.rooms.get(key));
  const replies = [];
  for (const id of times(10)) {
    const { value, reason } = await room.say({ type: 'add', id });
    replies.push(value ?? reason);
    const ifExists = rematch && { 3: 'keep', 6: 'replaceFinished' }[id];
    if (ifExists) await room.open({ round: 'early' }, ifExists);
    await world.sleep(id * 700);
  }
  // With `ifThrows`, the countdown fails twice, and each retry comes ten seconds later.
  if (world.plan.options.ifThrows) await world.sleep(20_000);
  const context = await room.read();
  watch.subscription.unsubscribe();
  const next = rematch && (await playRematch(world, room));
  world.diary.chats.push({ key, opened, watch, replies, context, next, endedAt: world.now() });
}

/** Two players each ask for the next round, and play in it at once. */
async function playRematch(world, room) {
  await room.say({ type: 'end' });
  await room.open({ round: 'kept' }, 'keep');
  await Promise.all(
    times(2, async (id) => {
      await world.sleep(id);
      await room.open({ round: 'second' }, 'replaceFinished');
      await room.say({ type: 'add', id });
    }),
  );
  return (await room.read()) ?? {};
}
