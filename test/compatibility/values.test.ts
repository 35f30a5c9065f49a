/** The last release refuses Temporal values without harm, and can use today's nested errors. */
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { AppScene } from './app.ts';
import { describeStores, sqliteCluster } from './mixed-cluster.ts';
import { describeLastRelease } from './release.ts';

const DAY = '2027-02-28';
const REFUSAL = 'holds a Temporal value, which needs chartmesh 3.0.0 on the receiver';

/** `told` describes an outcome as a string, because a Temporal value cannot leave its process. */
async function liveProgram({ cluster, name, isGuest, rooms, xstate, machine }: AppScene) {
  const day = Temporal.PlainDate.from('2027-02-28');
  const both = () => new SuppressedError(new Error('rollback failed'), new Error('no customer'));
  const methods = {
    echo: (value: unknown) => value,
    day: () => day,
    both,
    fail: () => Promise.reject(both()),
    async *days() {
      yield* ['first', day];
    },
  };
  const heard: string[] = [];
  const events: string[] = [];
  if (!isGuest) {
    await cluster.actors.serve(name, methods);
    cluster.topic('news').messages$.subscribe((message) => heard.push(String(message)));
    cluster.events$.subscribe((event) => events.push(JSON.stringify(event)));
  }
  const box = xstate.createMachine({
    context: ({ input }) => ({ value: Object(input).value }),
    on: {
      get: { actions: machine.reply(({ context }) => Object(context).value) },
      date: { actions: xstate.assign({ value: () => day }) },
    },
  });
  return {
    ...{ cluster, day, heard, events },
    service: (of: string) => cluster.actors.service<typeof methods>(of),
    rooms: name === 'caller' ? rooms<typeof box>(cluster, { name: 'boxes' }) : undefined,
    serveRooms: () => rooms(cluster, { name: 'boxes', machine: box }),
    told: (call: Promise<unknown>) =>
      call.then(String, (error) => `${error.reason}: ${error.cause?.message ?? ''}`),
  };
}

async function livePair() {
  const site = sqliteCluster();
  const old = await site.startApp(LAST_RELEASE, 'old', liveProgram);
  const today = await site.startApp('today', 'today', liveProgram);
  await old.call(({ service }) => service('today').waitFor('echo'));
  await today.call(({ service }) => service('old').waitFor('echo'));
  const closedLinks = async () =>
    (await old.call(({ events }) => events)).filter((event) => event.includes('session.closed'));
  return { site, old, today, closedLinks };
}

function storedProgram({ cluster, durable, xstate, machine, build, record }: AppScene) {
  const day = Temporal.PlainDate.from('2027-02-28');
  const box = xstate.createMachine({
    context: { values: [] as unknown[], isBroken: false },
    initial: 'open',
    on: {
      put: {
        actions: xstate.assign({
          values: ({ context, event }) => [...context.values, event.value],
        }),
      },
      day: { actions: machine.reply(() => day) },
    },
    states: {
      open: { on: { work: 'working' } },
      working: {
        invoke: {
          src: 'work',
          onDone: {
            target: 'open',
            actions: xstate.assign(({ event }) => {
              if (Reflect.get(globalThis, 'isBroken')) throw new Error('a bug');
              return { values: [event.output] };
            }),
          },
        },
      },
    },
  });
  const work = machine.step(async () => {
    record('work', build);
    return day;
  });
  const kind = durable.defineKind({ name: 'boxes', machine: box.provide({ actors: { work } }) });
  const boxes = durable.entities(cluster, kind);
  const told = (call: Promise<unknown>) => call.then(String, (error) => `failed: ${error.reason}`);
  const valuesOf = (key: string) =>
    told(
      boxes
        .get(key)
        .snapshot()
        .then((state) => state?.context.values),
    );
  return { cluster, boxes, day, told, valuesOf };
}

describeLastRelease('Temporal values and nested errors beside release', () => {
  test('a message with a Temporal value is refused, and its neighbours and the link are not', async () => {
    const { old, today, closedLinks } = await livePair();
    const sent = await today.call(({ service, day, told }) =>
      Promise.all([1, day, 3].map((value) => told(service('old').ask('echo', value)))),
    );
    expect(sent).toEqual(['1', expect.stringContaining(REFUSAL), '3']);
    const replies = await old.call(({ service, told }) => {
      const other = service('today');
      return Promise.all([other.ask('echo', 1), other.ask('day'), other.ask('echo', 3)].map(told));
    });
    expect(replies).toEqual(['1', expect.stringContaining(REFUSAL), '3']);
    const streamed = old.call(({ service, told }) =>
      told(Array.fromAsync(service('today').stream('days', undefined))),
    );
    expect(await streamed).toContain(REFUSAL);
    const publish = today.call(({ cluster, day }) => cluster.topic('news').publish(day));
    await expect(publish).rejects.toThrow(REFUSAL);
    await today.call(({ cluster }) => cluster.topic('news').publish('next'));
    await expect.poll(() => old.call(({ heard }) => heard)).toEqual(['next']);
    expect(await closedLinks()).toEqual([]);
  });

  test("a guest's first calls to a node are refused only for a Temporal value to an old one", async () => {
    const { site } = await livePair();
    // The guest has a link to only one node at first.
    const names = ['old', 'today', 'old-2', 'today-2'];
    await site.startApp(LAST_RELEASE, 'old-2', liveProgram);
    await site.startApp('today', 'today-2', liveProgram);
    const guest = await site.startGuest('today', liveProgram);
    const outcomes = await guest.call(async ({ service, day, told }, names) => {
      for (const name of names) await service(name).waitFor('echo');
      const long = 'x'.repeat(200_000);
      const ask = (name: string) =>
        [1, day, long, 3].map((value) => told(service(name).ask('echo', value)));
      const texts = await Promise.all(names.flatMap(ask));
      return texts.map((text) => (text === long ? 'long' : text));
    }, names);
    const pair = ['1', expect.stringContaining(REFUSAL), 'long', '3', '1', DAY, 'long', '3'];
    expect(outcomes).toEqual([...pair, ...pair]);
  });

  test('an old node learns both errors of a SuppressedError, thrown or returned', async () => {
    const { old } = await livePair();
    const causes = await old.call(async ({ service }) => [
      (await service('today').ask('both')).cause,
      await service('today')
        .ask('fail')
        .catch((error) => error.cause.cause),
    ]);
    expect(causes).toEqual(new Array(2).fill('no customer; then rollback failed'));
  });

  test('an old node refuses the reply, the state and the move of a room with a Temporal value', async () => {
    const { site, old, today, closedLinks } = await livePair();
    const caller = await site.startApp(LAST_RELEASE, 'caller', liveProgram);
    await today.call(async ({ serveRooms }) => {
      const boxes = serveRooms();
      await boxes.create('plain', { value: 'kept' });
      await (await boxes.create('dated', { value: 0 })).ask({ type: 'date' });
    });
    const read = () =>
      caller.call(({ rooms, told }) => {
        const [plain, dated] = [rooms?.get('plain'), rooms?.get('dated')];
        if (!plain || !dated) return [];
        const calls = [plain.ask({ type: 'get' }), dated.ask({ type: 'get' }), dated.snapshot()];
        return Promise.all(calls.map(told));
      });
    const unreadable = expect.stringMatching(/^unreadable/);
    await expect.poll(read).toEqual(['kept', unreadable, unreadable]);
    expect(await closedLinks()).toEqual([]);
    await old.call(({ serveRooms }) =>
      serveRooms()
        .list()
        .then(
          () => {},
          () => {},
        ),
    );
    await today.call(({ cluster }) => cluster.stop());
    await expect.poll(read).toEqual(['kept', expect.stringMatching(/^not_found/), 'undefined']);
    expect(String(await old.call(({ events }) => events))).toContain('unknown format');
  });

  test('calls of entities between the releases fail quickly, and only with a Temporal value', async () => {
    const site = sqliteCluster();
    const today = await site.startApp('today', 'a', storedProgram);
    const olds = [
      await site.startApp(LAST_RELEASE, 'b', storedProgram),
      await site.startApp(LAST_RELEASE, 'c', storedProgram),
    ] as const;
    const keyOn = await site.keysOf('boxes', [today, ...olds]);
    const [own, keys] = [keyOn(today), olds.map(keyOn)];
    await today.call(
      async ({ boxes, day }, own, keys) => {
        for (const key of keys) await boxes.create(key);
        await (await boxes.create(own)).ask({ type: 'put', value: day });
      },
      own,
      keys,
    );
    expect(await olds[0].call(({ valuesOf }, key) => valuesOf(key), own)).toBe(
      'failed: not_storable',
    );
    // A guest has no link to one of the old nodes before these calls.
    const guest = await site.startGuest('today', ({ cluster, durable }) =>
      durable.entities(cluster, { name: 'boxes' }),
    );
    const outcomes = await guest.call((boxes, keys) => {
      const put = (key: string, value: unknown) =>
        boxes
          .get(key)
          .ask({ type: 'put', value })
          .then(() => 'stored', String);
      const values = [1, Temporal.PlainDate.from('2027-02-28'), 3];
      return Promise.all(keys.flatMap((key) => values.map((value) => put(key, value))));
    }, keys);
    const three = ['stored', expect.stringContaining(REFUSAL), 'stored'];
    expect(outcomes).toEqual([...three, ...three]);
    for (const key of keys)
      expect(await today.call(({ valuesOf }, key) => valuesOf(key), key)).toBe('1,3');
  });

  describeStores((openCluster) => {
    test('a rollback keeps records, posts, replies and outputs with a Temporal value for the next upgrade', async () => {
      const site = await openCluster();
      const first = await site.startApp('today', 'a', storedProgram);
      await first.call(async ({ boxes, day }) => {
        for (const key of ['plain', 'dated', 'posted', 'replied', 'halted'])
          await boxes.create(key);
        const both = new SuppressedError(new Error('second'), new Error('first'), 'both');
        await boxes.get('plain').ask({ type: 'put', value: both });
        await boxes.get('dated').ask({ type: 'put', value: day });
        await boxes.get('replied').ask({ type: 'day' }, { once: 'day' });
        Reflect.set(globalThis, 'isBroken', true);
        await boxes.get('halted').ask({ type: 'work' });
      });
      await expect
        .poll(() => site.query(`select key from chartmesh_entity where halted is not null`))
        .toEqual([{ key: 'halted' }]);
      await first.call(({ cluster }) => cluster.stop());
      const bodyOf = () => site.query(`select body from chartmesh_entity where key = 'dated'`);
      const body = await bodyOf();

      const old = await site.startApp(LAST_RELEASE, 'b', storedProgram);
      const poster = await site.startApp('today', 'poster', ({ cluster, durable }) => ({
        cluster,
        boxes: durable.entities(cluster, { name: 'boxes' }),
      }));
      await poster.call(async ({ boxes, cluster }) => {
        const value = Temporal.PlainDate.from('2027-02-28');
        await boxes.get('posted').post({ type: 'put', value });
        await boxes.get('posted').post({ type: 'put', value: 'later' });
        await cluster.stop();
      });
      const seen = await old.call(async ({ boxes, told, valuesOf }) => {
        await boxes.get('dated').post({ type: 'put', value: 'waited' });
        const [error] = (await boxes.get('plain').snapshot())?.context.values ?? [];
        await boxes.get('plain').ask({ type: 'put', value: 'rewritten' });
        return {
          plain: String(error),
          read: await valuesOf('dated'),
          asked: await told(boxes.get('dated').ask({ type: 'put', value: 'refused' })),
          created: await told(boxes.create('dated').then(() => 'found')),
          repeated: await told(boxes.get('replied').ask({ type: 'day' }, { once: 'day' })),
          retried: await told(boxes.retry('halted')),
        };
      });
      expect(seen).toEqual({
        plain: 'SuppressedError: both',
        read: 'failed: unreadable',
        asked: 'failed: unreadable',
        created: 'failed: unreadable',
        repeated: 'failed: unreadable',
        retried: 'failed: halted',
      });
      await expect.poll(() => old.call(({ valuesOf }) => valuesOf('posted'))).toBe('later');
      await old.call(({ cluster }) => cluster.stop());
      expect(await bodyOf()).toEqual(body);

      const next = await site.startApp('today', 'c', storedProgram);
      const letters = await next.call(async ({ boxes }) => {
        await boxes.retry('halted');
        const letters = await boxes.deadLetters();
        await boxes.resend({ all: true });
        return letters.map(({ key, reason }) => `${key} ${reason}`);
      });
      expect(letters).toEqual(['posted not_an_event']);
      const read = () =>
        next.call(async ({ boxes, told, valuesOf }) => [
          ...(await Promise.all(['dated', 'posted', 'halted'].map(valuesOf))),
          await told(boxes.get('replied').ask({ type: 'day' }, { once: 'day' })),
          Object((await boxes.get('plain').snapshot())?.context.values[0]).suppressed.message,
        ]);
      await expect.poll(read).toEqual([`${DAY},waited`, `later,${DAY}`, DAY, DAY, 'first']);
      expect(site.effects().map(({ build }) => build)).toEqual(['today']);
    });
  });
});
