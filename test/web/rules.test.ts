/** Mistakes in rules, and races between a stream and a response, as a page sees them. */
import * as v from 'valibot';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine, setup } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind } from '../../src/durable/index.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { expose, web } from '../../src/web/index.ts';
import { SETUPS, serve } from './engines.ts';
import { through } from './node-bridge.ts';

interface Room {
  readonly members: string[];
  readonly guests: Set<string>;
  readonly code: Uint8Array;
  readonly fault: Error;
  readonly lamp: { isOn: boolean; visits: number; price?: number };
}

interface Facts {
  readonly caller: { readonly id: string };
  readonly context: Room;
}

const room = setup({
  types: {
    context: {} as Room,
    input: {} as string[] | undefined,
    events: {} as
      | { type: 'toggle' }
      | { type: 'visit' }
      | { type: 'greet' }
      | { type: 'sort' }
      | { type: 'lead' }
      | { type: 'dim'; level?: number }
      | { type: 'invite'; count: number }
      | { type: 'call'; replyTo?: unknown }
      | { type: 'seat'; members: string[] },
  },
}).createMachine({
  context: ({ input }) => ({
    members: input ?? ['zoe', 'ann'],
    guests: new Set(['ann', 'bob']),
    code: Uint8Array.of(3, 1, 2),
    fault: new RangeError('Too warm'),
    lamp: { isOn: false, visits: 0 },
  }),
  on: {
    toggle: {
      actions: assign({ lamp: ({ context: { lamp } }) => ({ ...lamp, isOn: !lamp.isOn }) }),
    },
    visit: {
      actions: assign({ lamp: ({ context: { lamp } }) => ({ ...lamp, visits: lamp.visits + 1 }) }),
    },
    greet: { guard: ({ context }) => context.members.sort()[0] === 'ann', actions: () => {} },
    sort: { actions: assign({ members: ({ context }) => [...context.members].sort() }) },
    lead: { guard: ({ context }) => context.members[0] === 'zoe', actions: () => {} },
    dim: { guard: ({ event }) => Object.hasOwn(event, 'level'), actions: () => {} },
    invite: { guard: ({ event }) => event.count < 3, actions: () => {} },
    call: { guard: ({ event }) => event.replyTo !== undefined, actions: () => {} },
    seat: { actions: assign({ members: ({ event }) => event.members }) },
  },
});
const roomKind = defineKind({ name: 'rooms', machine: room });

describe.each(SETUPS)('a web handler for %s, called through %s:', (engine, path) => {
  async function open(rules: object = {}, kind = roomKind) {
    const sim = createSimulation({ seed: 1, nodes: 1 });
    sim.start();
    const rooms = serve(engine, sim.node('n1').cluster, kind);
    const errors: string[] = [];
    const exposed = expose(rooms, {
      read: () => true,
      send: () => true,
      view: ({ context }) => context.lamp,
      events: { toggle: null, visit: null },
      ...rules,
    });
    const api = through(
      path,
      web({
        caller: ({ headers }) => ({ id: `${headers.get('user')}` }),
        kinds: { rooms: exposed },
        onError: (error) => errors.push(String(error)),
      }),
    );
    onTestFinished(async () => {
      api.close();
      await sim.dispose();
    });
    const settle = <T>(promise: Promise<T>) => sim.settle(promise, { withinMs: 60_000 });
    await settle(rooms.create('r', undefined));
    const tell = (type: 'toggle' | 'visit') => settle(rooms.get('r').ask({ type }));
    const requests: string[] = [];
    /** While an action has a promise here, its responses are held back. */
    const held = new Map<string, Promise<void>>();
    const hold = (action: string) => {
      let release = () => {};
      held.set(action, new Promise((resolve) => (release = resolve)));
      return release;
    };
    const fetch = async (url: string, init: RequestInit) => {
      const action = url.replace(/.*\//, '');
      requests.push(action);
      const response = await api(new Request(url, init));
      const reader = response.body?.getReader();
      const pull = async (controller: ReadableStreamDefaultController) => {
        const read = await reader?.read();
        await held.get(action);
        init.signal?.throwIfAborted();
        if (read?.value) controller.enqueue(read.value);
        else controller.close();
      };
      return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }), response);
    };
    const entityOf = (user: () => string, key = 'r') =>
      connect<typeof api>('http://rooms.test', {
        headers: () => ({ user: user() }),
        fetch,
        clock: sim.clock,
        random: seededRandom(1),
      }).entity('rooms', key);
    const watched = async (user: string) => {
      const entity = entityOf(() => user);
      entity.subscribe(() => {});
      await sim.advance(500);
      return entity;
    };
    return { sim, rooms, errors, requests, settle, tell, hold, entityOf, watched };
  }

  test('a `view` that mutates its context does not affect the view of another caller', async () => {
    const view = ({ caller, context: { lamp, guests } }: Facts) => {
      if (caller.id === 'bob') lamp.price = 7;
      guests.delete(caller.id);
      return { price: lamp.price, others: [...guests] };
    };
    const { watched } = await open({ view });
    const pages = [await watched('bob'), await watched('ann')];
    expect(pages.map((page) => page.getSnapshot().context)).toEqual([
      { price: 7, others: ['ann'] },
      { others: ['bob'] },
    ]);
  });

  test('a `view` that mutates bytes or an Error in its context does not affect the view of another caller', async () => {
    const view = ({ caller, context: { code, fault } }: Facts) => {
      if (caller.id === 'bob') code.sort();
      fault.message += `, ${caller.id}`;
      return [code.join(''), String(fault), fault instanceof Error];
    };
    const { watched } = await open({ view });
    const pages = [await watched('bob'), await watched('ann')];
    expect(pages.map((page) => page.getSnapshot().context)).toEqual([
      ['123', 'RangeError: Too warm, bob', true],
      ['312', 'RangeError: Too warm, ann', true],
    ]);
  });

  test('a `read` rule that sorts an array of the context lets its event run', async () => {
    const read = ({ caller, context }: Facts) => context.members.sort().includes(caller.id);
    const { watched, settle } = await open({ read });
    const page = await watched('ann');
    await settle(page.ask({ type: 'toggle' }));
    expect(page.getSnapshot().context).toEqual({ isOn: true, visits: 0 });
  });

  test('a guard that sorts an array of the context hides no transition from watchers', async () => {
    const view = ({ context }: Facts) => context.members.join();
    const { sim, rooms, watched, settle } = await open({ view, events: { greet: null } });
    const pages = [await watched('ann'), await watched('bob')];
    const shown = () => pages.map((page) => page.getSnapshot().context);
    const before = shown();
    await settle(rooms.get('r').ask({ type: 'sort' }));
    await sim.advance(500);
    expect([before, shown()]).toEqual([
      ['zoe,ann', 'zoe,ann'],
      ['ann,zoe', 'ann,zoe'],
    ]);
  });

  test.each(['read', 'view', 'send'])(
    'a mutation of the context by `%s` is not visible to the other rules',
    async (name) => {
      const rule = (own: string) => (facts: Facts) =>
        (own === name ? facts.context.members.pop() : facts.context.members.at(-1)) === 'ann';
      const rules = { read: rule('read'), view: rule('view'), send: rule('send') };
      const { watched, settle } = await open(rules);
      const page = await watched('ann');
      const { context, can } = page.getSnapshot();
      expect([context, can({ type: 'toggle' }), can({ type: 'visit' })]).toEqual([
        true,
        true,
        true,
      ]);
      await expect(settle(page.ask({ type: 'toggle' }))).resolves.toBeUndefined();
    },
  );

  test('a guard that sorts an array of the context in place does not change `can` for other events', async () => {
    const { watched } = await open({ events: { greet: null, lead: null } });
    const { can } = (await watched('zoe')).getSnapshot();
    expect(['greet', 'lead'].map((type) => can({ type } as never))).toEqual([true, true]);
  });

  test.each([
    ['asks whether its event has a field', 'dim', v.object({ level: v.number() }), { level: 1 }],
    ['asks whether somebody waits for a reply', 'call', null, {}],
  ])('`can` is true for an event whose guard %s', async (_, type, schema, data) => {
    const { watched, settle } = await open({ events: { [type]: schema } });
    const page = await watched('ann');
    expect(page.getSnapshot().can({ type } as never)).toBe(true);
    await expect(settle(page.ask({ type, ...data } as never))).resolves.toBeUndefined();
  });

  test.each([
    [1, true, 'runs'],
    [3, false, 'refused'],
  ])('`can` applies the default %i from the schema of the kind', async (count, can, outcome) => {
    const schema = v.object({ type: v.literal('invite'), count: v.optional(v.number(), count) });
    const kind = defineKind({ name: 'rooms', machine: room, schema });
    const { watched, settle } = await open({ events: { invite: null } }, kind as never);
    const page = await watched('ann');
    expect(page.getSnapshot().can({ type: 'invite' } as never)).toBe(can);
    await settle(page.ask({ type: 'invite' } as never).catch(() => {}));
    expect(page.getSnapshot().failure?.reason ?? 'runs').toBe(outcome);
  });

  // Rooms cannot defer events.
  if (engine === 'entities') {
    test.each([
      ['toggle', false, 'refused'],
      ['visit', true, 'runs'],
    ])(
      '`can` agrees with the entity on whether its state defers `%s`',
      async (type, can, outcome) => {
        const held = { meta: { defer: ['toggle', 'visit'] }, on: { visit: { actions: () => {} } } };
        const machine = createMachine({
          initial: 'held',
          on: { toggle: '.held' },
          states: { held },
        });
        const kind = defineKind({ name: 'rooms', machine });
        const { watched, settle } = await open({ view: () => ({}) }, kind as never);
        const page = await watched('ann');
        expect(page.getSnapshot().can({ type } as never)).toBe(can);
        await settle(page.ask({ type } as never).catch(() => {}));
        expect(page.getSnapshot().failure?.reason ?? 'runs').toBe(outcome);
      },
    );
  }

  const seats = v.object({ members: v.array(v.string()) });
  type Seats = v.InferOutput<typeof seats>;
  const isComplete = ({ members }: Seats) => members.sort().join() === 'ann,bob';
  const viewOfMembers = ({ context }: Facts) => context.members;

  test('a `send` that sorts the data of its event leaves the event as it was sent', async () => {
    const send = ({ event }: { event: Seats }) => isComplete(event);
    const { watched, settle } = await open({ send, view: viewOfMembers, events: { seat: seats } });
    const page = await watched('ann');
    await settle(page.ask({ type: 'seat', members: ['bob', 'ann'] } as never));
    expect(page.getSnapshot().context).toEqual(['bob', 'ann']);
  });

  test('an `allow` that sorts its data leaves the input as it was sent', async () => {
    const allow = ({ data }: { data: Seats }) => isComplete(data);
    const create = { schema: seats, allow, input: ({ data }: { data: Seats }) => data.members };
    const { entityOf, settle } = await open({ create, view: viewOfMembers });
    const page = entityOf(() => 'ann', 'new');
    await settle(page.create({ members: ['bob', 'ann'] } as never));
    expect(page.getSnapshot().context).toEqual(['bob', 'ann']);
  });

  test('a `replyTo` that passes the schema is refused, since the machine would not get it', async () => {
    const events = { visit: v.object({ replyTo: v.optional(v.string()) }) };
    const { watched, settle } = await open({ events });
    const page = await watched('ann');
    await settle(page.ask({ type: 'visit' }));
    const asked = settle(page.ask({ type: 'visit', replyTo: 'comment 17' } as never));
    await expect(asked).rejects.toMatchObject({
      reason: 'invalid',
      issues: [{ path: ['replyTo'] }],
    });
    expect(page.getSnapshot().context).toEqual({ isOn: false, visits: 1 });
  });

  test('a `send` rule that fails makes `can` false, and is reported before any event is sent', async () => {
    const { watched, errors } = await open({ send: async () => true });
    expect((await watched('ann')).getSnapshot().can({ type: 'toggle' })).toBe(false);
    expect(errors).toEqual([expect.stringContaining('`send` must not return a promise')]);
  });

  test('a Set in a view is reported, and not shown as an empty object', async () => {
    const view = ({ context }: Facts) => ({ guests: context.guests });
    const { watched, errors } = await open({ view });
    expect((await watched('ann')).getSnapshot().status).toBe('unavailable');
    expect(errors).toEqual([expect.stringContaining('"guests" is a Set, which JSON cannot hold')]);
  });

  test('an Error in a view is reported, and not shown as an empty object', async () => {
    const view = ({ context }: Facts) => ({ fault: context.fault });
    const { watched, errors } = await open({ view });
    expect((await watched('ann')).getSnapshot().status).toBe('unavailable');
    expect(errors).toEqual([expect.stringContaining('"fault" is an Error')]);
  });

  test.each([
    ['a Set Iterator', ({ context }: Facts) => ({ guests: context.guests.values() })],
    ['a Promise', ({ context }: Facts) => ({ guests: Promise.resolve(context.members) })],
  ])('%s in a view is reported, and not shown as an empty object', async (what, view) => {
    const { watched, errors } = await open({ view });
    expect((await watched('ann')).getSnapshot().status).toBe('unavailable');
    expect(errors).toEqual([expect.stringContaining(`"guests" is ${what}`)]);
  });

  test.each([
    ['NaN', Number('12,50')],
    ['Infinity', 1 / 0],
    ['an invalid Date', new Date('31.31.2026')],
    ['a Map', new Map([['ann', 1]])],
    ['a FormData', new FormData()],
    ['a Promise', Promise.resolve(['ann'])],
  ])(
    'the client refuses an event that contains %s, instead of letting JSON change the value',
    async (what, members) => {
      const events = { seat: v.object({ members: v.any() }) };
      const { entityOf, settle, requests } = await open({ events });
      const asked = settle(entityOf(() => 'ann').ask({ type: 'seat', members } as never));
      await expect(asked).rejects.toMatchObject({
        reason: 'bad_request',
        delivered: 'no',
        cause: { message: `"members" is ${what}, which JSON cannot hold` },
      });
      expect(requests).toEqual([]);
    },
  );

  test('an event can carry null, dates, bytes and the fields of an instance', async () => {
    const events = { seat: v.object({ members: v.any() }) };
    const { watched, settle } = await open({ events, view: viewOfMembers });
    const page = await watched('ann');
    const seat = new (class Seat {
      row = 4;
    })();
    const members = [null, new Date(0), Uint8Array.of(7), seat, Object.create(null)];
    await settle(page.ask({ type: 'seat', members } as never));
    const sent = [null, '1970-01-01T00:00:00.000Z', { 0: 7 }, { row: 4 }, {}];
    expect(page.getSnapshot().context).toEqual(sent);
  });

  test('if a rule reads a field that changes before every attempt, the event times out and `onError` names the field', async () => {
    let disturb = () => {};
    const send = ({ context }: Facts) => {
      disturb();
      return !context.lamp.isOn;
    };
    const { entityOf, rooms, settle, errors } = await open({ send });
    disturb = () => void rooms.get('r').ask({ type: 'visit' });
    const asked = entityOf(() => 'ann').ask({ type: 'toggle' }, { timeoutMs: 900 });
    await expect(settle(asked)).rejects.toMatchObject({ reason: 'timeout' });
    expect(errors).toEqual([expect.stringContaining('context.lamp')]);
  });

  test('a page does not keep the state from an ask’s response if a later event has reverted it and the stream skipped both changes', async () => {
    const { sim, watched, settle, tell, hold } = await open();
    const page = await watched('ann');
    const release = hold('watch');
    await tell('visit');
    await sim.advance(100);
    await settle(page.ask({ type: 'toggle' }));
    await tell('toggle');
    await sim.advance(100);
    release();
    await sim.advance(3_000);
    expect(page.getSnapshot()).toMatchObject({ stale: false, context: { isOn: false, visits: 1 } });
  });

  test.each([
    ['the stream tells', {}],
    ['changes nothing for its caller', { view: () => ({}) }],
  ])('the client opens no new stream after an ask (case: an event that %s)', async (_, rules) => {
    const { sim, watched, settle, requests } = await open(rules);
    await settle((await watched('ann')).ask({ type: 'toggle' }));
    await sim.advance(10_000);
    expect(requests).toEqual(['watch', 'ask']);
  });

  test('a late response for the previous login does not disturb the state of the next login', async () => {
    const { sim, entityOf, settle, hold } = await open();
    const document = Object.assign(new EventTarget(), { hidden: false });
    const globals = { document, navigator: {}, location: {}, addEventListener: () => {} };
    for (const [name, value] of Object.entries(globals)) vi.stubGlobal(name, value);
    onTestFinished(() => void vi.unstubAllGlobals());
    let user = 'ann';
    const page = entityOf(() => user);
    const release = hold('ask');
    const asked = page.ask({ type: 'toggle' });
    await sim.advance(500);
    user = 'bob';
    page.subscribe(() => {});
    await sim.advance(500);
    release();
    await settle(asked);
    await sim.advance(500);
    expect(page.getSnapshot()).toMatchObject({ status: 'active', stale: false });
  });

  // After `forget`, a room no longer remembers which requests it has processed.
  if (engine === 'entities') {
    test.each([
      ['has made its entity', false],
      ['has found its entity', true],
    ])(
      'the retry of a `create` that %s, but whose response was lost, does not recreate the entity after `forget`',
      async (_, isThere) => {
        const create = { schema: null, allow: () => true, input: () => undefined };
        const { sim, entityOf, settle, hold, rooms, requests } = await open({ create });
        if (!isThere) await settle(rooms.forget('r'));
        const release = hold('create');
        const created = entityOf(() => 'ann').create(undefined as never);
        await sim.advance(500);
        expect(await settle(rooms.get('r').snapshot())).toMatchObject({ status: 'active' });
        await settle(rooms.forget('r'));
        await sim.advance(16_000);
        release();
        await settle(created);
        expect(requests).toEqual(['create', 'create']);
        expect(await settle(rooms.get('r').snapshot())).toBeUndefined();
      },
    );
  }
});
