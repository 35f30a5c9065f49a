// What a caller's load goes to. On each replica, `host` serves the target, and calls `work(input)`
// for each call. On the caller's node, `connect` returns these functions:
//   call(input, key, options) makes one call
//   locate(key) resolves to the index of the replica that has the key
import { load, loadXState } from './member.mjs';

const STREAM_ITEMS = 3;
const ANYTHING = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
/** The timeout of the calls that prepare a run. */
export const PREPARING = { timeoutMs: 30_000 };

/** All callers share one service, in which each has its own method. */
export async function serveShop({ actors }, callers, index, workOf) {
  const { validated } = await load('.');
  const methodOf = (caller) => {
    const reply = 'x'.repeat(caller.replyBytes / (caller.streams ? STREAM_ITEMS : 1));
    async function* items() {
      for (let item = 0; item < STREAM_ITEMS; item += 1) yield reply;
    }
    const result = caller.streams ? items : () => reply;
    const work = workOf(caller);
    const method = (input, call) => {
      const working = work(input);
      if (!caller.isNested) return working ? working.then(result) : result();
      const nested = () => actors.service('stock').ask('count', input.id, call);
      return Promise.resolve(working).then(nested).then(result);
    };
    return caller.isValidated ? validated(ANYTHING, method) : method;
  };
  const byName = (some, read) => Object.fromEntries(some.map((each) => [each.name, read(each)]));
  const limited = callers.filter(({ concurrency }) => concurrency > 0);
  const concurrency = byName(limited, (caller) => caller.concurrency);
  const methods = { ...byName(callers, methodOf), locate: () => index };
  return actors.serve('shop', methods, {
    ifServed: 'replace',
    ...(limited.length > 0 && { concurrency }),
  });
}

/** Passes `work` how often the state has taken the event, because an action may be repeated. */
async function machineOf(index, work) {
  const { reply } = await load('./machine');
  const { assign, createMachine } = loadXState();
  const take = assign(({ context, event }) => ({ ids: [...context.ids, event.id] }));
  const act = ({ context, event }) =>
    work(event, context.ids.filter((id) => id === event.id).length);
  return createMachine({
    context: { ids: [] },
    on: {
      work: { actions: [take, act] },
      locate: { actions: reply(() => index) },
    },
  });
}

function machinesOf(handle, method) {
  return {
    call: (input, key, { timeoutMs }) => handle.get(key)[method](input, { timeoutMs }),
    async locate(key) {
      const machine = await handle.create(key, undefined, PREPARING);
      return machine.ask({ type: 'locate' }, PREPARING);
    },
  };
}

function entityTarget(method) {
  return {
    async host(cluster, { name }, index, work) {
      const { entities, defineKind } = await load('./durable');
      entities(cluster, defineKind({ name, machine: await machineOf(index, work) }));
    },
    async connect(cluster, { name }) {
      const { entities } = await load('./durable');
      return machinesOf(entities(cluster, { name }), method);
    },
  };
}

export const TARGETS = {
  service: {
    async connect({ actors }, { name, by, streams }) {
      const shop = actors.service('shop');
      await shop.waitFor(name);
      return {
        async call(input, key, options) {
          const request = [name, input, { ...options, by: by === 'key' ? { key } : by }];
          if (streams) for await (const _ of shop.stream(...request));
          else await shop.ask(...request);
        },
        locate: (key) => shop.ask('locate', null, { ...PREPARING, by: { key } }),
      };
    },
  },
  room: {
    async host(cluster, { name }, index, work) {
      const { rooms } = await load('./rooms');
      rooms(cluster, { name, machine: await machineOf(index, work) });
    },
    async connect(cluster, { name }) {
      const { rooms } = await load('./rooms');
      return machinesOf(rooms(cluster, { name }), 'ask');
    },
  },
  entity: entityTarget('ask'),
  inbox: entityTarget('post'),
  job: {
    async host(cluster, { name, concurrency }, _, work) {
      const { entities, defineKind } = await load('./durable');
      const { sequence, limit } = await load('./machine');
      const options = concurrency > 0 ? { limit: limit(name, { perNode: concurrency }) } : {};
      const step = async ({ input }) => void (await work(input));
      const machine = sequence().step('work', step, options).done();
      entities(cluster, defineKind({ name, machine }));
    },
    async connect(cluster, { name }) {
      const jobs = (await load('./durable')).entities(cluster, { name });
      await jobs.create('first', { id: null }, PREPARING);
      return {
        call: (input, _, { timeoutMs }) =>
          jobs.create(`job-${input.id}`, input, { timeoutMs, wait: false }),
      };
    },
  },
};
