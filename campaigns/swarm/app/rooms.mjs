// Rooms that list the ids of their events, and the web handler that exposes them.
import * as v from 'valibot';

export const BELL_MS = 20_000;
/** With `ifThrows`, the countdown of a room throws for this long after an event: two attempts. */
const BUG_MS = 15_000;

export function serveRooms(world, node) {
  const has = (type) => world.plan.operations.some((each) => each.type === type);
  if (!has('chat') && !has('visit')) return {};
  const { ifThrows } = world.plan.options;
  const rooms = world.chartmesh.rooms(node.cluster, {
    name: 'rooms',
    ...(node.isWorker && { machine: machineOf(world, node), forgetAfterMs: 30_000 }),
    ...(ifThrows && { ifThrows }),
  });
  return {
    rooms,
    handler: has('visit') && node.isWorker ? handlerOf(world, node, rooms) : undefined,
  };
}

/** Each event appends to one list, shifts another, and replaces a field. */
export function viewOf({ ids, largeView }, user) {
  return {
    user,
    ids,
    latest: ids.slice(-3).reverse(),
    [`after${ids.length}`]: true,
    text: 'x'.repeat(largeView ? 2_000 : 0),
  };
}

function handlerOf({ chartmesh: { web, expose }, log }, node, rooms) {
  const exposed = expose(rooms, {
    read: () => true,
    send: () => true,
    present: ({ context }) => context.hasPresence,
    events: { add: v.object({ id: v.string() }) },
    answers: { add: ({ answer }) => answer },
    view: ({ context, caller }) => viewOf(context, caller.id),
  });
  return web({
    caller: ({ headers }) => ({ id: headers.get('user') }),
    onError: (error) => log(`the handler of ${node.name} logs ${error}`),
    kinds: { rooms: exposed },
  });
}

function machineOf(world, node) {
  const { xstate, reply, trackPresence } = world.chartmesh;
  const { assign, enqueueActions, setup } = xstate;
  const actors = childrenOf(xstate);
  const add = enqueueActions(({ context, event, enqueue }) => {
    enqueue.assign({ ids: [...context.ids, event.id], addedAt: world.now() });
    if (context.hosts.at(-1) !== node.name)
      enqueue.assign({ hosts: [...context.hosts, node.name] });
    if (context.hasChildren) enqueue.sendTo('counter', { type: 'count' });
  });
  const spawnChildren = enqueueActions(({ context, enqueue }) => {
    if (!context.hasChildren) return;
    enqueue.assign({ counter: ({ spawn }) => spawn(actors.counter, { id: 'counter' }) });
    enqueue.spawnChild('bell');
  });
  // A refused countdown must leave the room as it was, so the oracles of its ids judge this, too.
  const tally = [
    assign({ ids: ({ context }) => (isBroken(context) ? [] : context.ids) }),
    assign(({ context }) => {
      if (isBroken(context)) throw new Error('a planned bug in the countdown');
      return {};
    }),
  ];
  const isBroken = ({ addedAt }) => world.now() < addedAt + BUG_MS;
  const countdown = { target: 'quiet', actions: world.plan.options.ifThrows ? tally : [] };
  return setup({ actors }).createMachine({
    context: ({ input }) => ({
      ...input,
      ids: [],
      hosts: [],
      counted: 0,
      rungAt: [],
      online: [],
      left: [],
    }),
    entry: spawnChildren,
    initial: 'quiet',
    states: { quiet: {}, busy: { after: { 3000: countdown } }, over: { type: 'final' } },
    on: {
      add: { target: '.busy', actions: [add, reply(({ context }) => context.ids.length)] },
      end: '.over',
      counted: { actions: assign({ counted: ({ event }) => event.count }) },
      ring: { actions: assign({ rungAt: ({ context }) => [...context.rungAt, world.now()] }) },
      ...(trackPresence && {
        presence: { actions: trackPresence() },
        'viewer.left': {
          actions: assign({ left: ({ context, event }) => [...context.left, event.by] }),
        },
      }),
    },
  });
}

/** A move must keep the context of the counter, and the remaining delay of the bell. */
function childrenOf({ assign, createMachine, sendParent }) {
  const count = [
    assign({ count: ({ context }) => context.count + 1 }),
    sendParent(({ context }) => ({ type: 'counted', count: context.count })),
  ];
  return {
    counter: createMachine({ context: { count: 0 }, on: { count: { actions: count } } }),
    bell: createMachine({ after: { [BELL_MS]: { actions: sendParent({ type: 'ring' }) } } }),
  };
}
