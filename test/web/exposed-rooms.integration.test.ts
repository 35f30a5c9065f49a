/** What the handler does only for rooms. The other tests run on rooms and on entities. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { rooms } from '../../src/rooms/index.ts';
import { liveRooms } from '../../src/rooms/live-rooms.ts';
import { RoomClient } from '../../src/rooms/room-client.ts';
import { expose, web } from '../../src/web/index.ts';
import { openClub, table } from './club.ts';
import { callerOf, requestOf } from './web-nodes.ts';

const PLAY = { type: 'play' } as const;
const rules = { present: undefined };

describe('an event for a room that a page retries with the same `once`', () => {
  test('does not run again for five minutes, even if the room moves to another node', async () => {
    const { ask, deploy, sim } = await openClub('rooms', { nodes: 2 });
    await ask('ann', PLAY, 'a');
    await deploy();
    await sim.advance(280_000);
    expect(await ask('ann', PLAY, 'a')).toBe('1');
    await sim.advance(20_000);
    expect(await ask('ann', PLAY, 'a')).toBe('2');
  });

  test('does not run in a new room that has replaced the finished one', async () => {
    const { ask, on, settle } = await openClub('rooms');
    await ask('ann', { type: 'end' }, 'a');
    await settle(on().tables.create('t', undefined, { ifExists: 'replaceFinished' }));
    expect([await ask('ann', { type: 'end' }, 'a'), await ask('ann', PLAY, 'b')]).toEqual([
      'ok',
      '1',
    ]);
  });

  test('gets the same reply as the first attempt if the room replies later', async () => {
    const { post, tell, sim, settle, context } = await openClub('rooms');
    const both = Promise.all([0, 1].map(() => post('ann', { type: 'wait' }, 'a')));
    await sim.advance(1_000);
    await tell({ type: 'release' });
    expect([await settle(both), (await context())?.plays]).toEqual([['released', 'released'], 1]);
  });

  test('fails as delivered, and does not run again, if the room moved before it replied', async () => {
    const { post, ask, sim, stop, settle, context } = await openClub('rooms', { nodes: 2 });
    const first = post('ann', { type: 'wait' }, 'a', 'n1');
    await sim.advance(100);
    await stop('n2');
    expect([await settle(first), await ask('ann', { type: 'wait' }, 'a')]).toEqual([
      'failed, yes',
      'failed, yes',
    ]);
    expect((await context())?.plays).toBe(1);
  });

  test('fails as delivered, and does not run again, if larger replies have evicted its stored reply', async () => {
    const { ask, context } = await openClub('rooms');
    const send = async () => [
      await ask('bob', PLAY, 'a'),
      await ask('ann', { ...PLAY, size: 600_000 }, 'a'),
      await ask('ann', { ...PLAY, size: 600_000 }, 'b'),
    ];
    expect([await send(), await send()]).toEqual([
      ['1', '2', '3'],
      ['1', 'failed, yes', '3'],
    ]);
    expect((await context())?.plays).toBe(3);
  });

  test('is still recognized in a room that has reached its limit of remembered events, refuses new callers, and has moved', async () => {
    const { ask, on, settle, deploy, errors } = await openClub('rooms', { nodes: 2 });
    const live = liveRooms.get(on().tables);
    await ask('ann', PLAY, 'a');
    const fill = (n: number) =>
      live?.ask('t', PLAY, { by: `user ${Math.floor(n / 100)}`, once: `${n}` });
    for (let from = 0; from < 49_999; from += 1_000) {
      const length = Math.min(1_000, 49_999 - from);
      await settle(Promise.all(Array.from({ length }, (_, n) => fill(from + n))));
    }
    await deploy();
    const outcomes = [];
    for (const user of ['bob', 'eve', 'user 0', 'ann']) outcomes.push(await ask(user, PLAY, 'a'));
    expect(outcomes).toEqual(['unavailable, no', 'missing, no', '50001', '1']);
    expect(errors).toEqual([expect.stringContaining('has had 50000 events of pages')]);
  });

  test('is still recognized after a room has moved in several parts', async () => {
    const { ask, tell, stop, warnings } = await openClub('rooms', { nodes: 2 });
    for (let n = 1; n <= 50; n += 1) await ask('ann', PLAY, `${n}`);
    await tell({ type: 'fill', size: 3_998_000 });
    await stop('n2');
    expect(await ask('ann', PLAY, '1')).toBe('1');
    expect(warnings).not.toContain('CHARTMESH_RECEIPTS_DROPPED');
  });

  test('does not keep a large room from moving, because older stored replies are dropped with a warning', async () => {
    const { ask, tell, stop, warnings } = await openClub('rooms', { nodes: 2 });
    for (let n = 1; n <= 50; n += 1) await ask('ann', PLAY, `${n}`);
    await tell({ type: 'fill', size: 63_998_000 });
    await stop('n2');
    // No page can get a state of that size.
    await tell({ type: 'fill', size: 0 });
    expect(await ask('ann', PLAY, '50')).toBe('50');
    expect(warnings).toContain('CHARTMESH_RECEIPTS_DROPPED');
  });
});

describe('a watched room', () => {
  test('sends at most one state every 50 ms, and a new page gets the current state', async () => {
    const { watch, tell, sim } = await openClub('rooms', { rules });
    const early = await watch('ann');
    for (let n = 0; n < 12; n += 1) await tell(PLAY).then(() => sim.advance(9));
    const late = await watch('bob');
    expect([early(), late()]).toEqual([[0, 1, 6, 12], [12]]);
  });

  test('is missing after a crash, until it is created again', async () => {
    const { watch, kill, sim, on, settle } = await openClub('rooms', { nodes: 2 });
    const seen = await watch('ann', { node: 'n1' });
    kill('n2');
    await sim.advance(30_000);
    await settle(on().tables.create('t'));
    await sim.advance(2_100);
    expect(seen()).toEqual([0, 'missing', 0]);
  });

  test('is read once in 2 s for all watchers while it is missing', async () => {
    const { watch, sim } = await openClub('rooms');
    for (const user of ['ann', 'bob', 'cat']) await watch(user, { keys: ['none'] });
    const request = vi.spyOn(RoomClient.prototype, 'request');
    onTestFinished(() => request.mockRestore());
    await sim.advance(10_000);
    expect(request).toHaveBeenCalledTimes(5);
  });

  test('counts against `maxObservers` only if it exists and may be read', async () => {
    const { watch, on, settle, errors } = await openClub('rooms', {
      config: { limits: { maxObservers: 1 } },
    });
    await settle(on().tables.create('u'));
    await watch('eve', { keys: ['u', 'none'] });
    expect([(await watch('ann'))(), (await watch('ann', { keys: ['u'] }))()]).toEqual([
      [0],
      ['unavailable'],
    ]);
    expect(errors).toEqual([expect.stringContaining('Raise `limits.maxObservers`')]);
  });

  test('is kept alive past `forgetAfterMs` only by a watcher who may read it', async () => {
    const { sim, settle } = await openClub('rooms');
    const booths = rooms(sim.node('n1').cluster, {
      name: 'booths',
      machine: table,
      forgetAfterMs: 5_000,
    });
    const exposed = expose(booths, {
      read: ({ caller, context }) => caller.id !== context.banned,
      view: () => 0,
      events: { end: null },
    });
    const api = web({ caller: callerOf, kinds: { booths: exposed } });
    onTestFinished(api.close);
    for (const key of ['ann', 'bob', 'eve']) {
      await settle(booths.create(key));
      await api(requestOf('watch', { entities: [{ kind: 'booths', key }] }, { user: key }));
    }
    await sim.advance(1_000);
    await settle(booths.get('bob').ask({ type: 'ban', id: 'bob' }));
    for (let n = 0; n < 10; n += 1) {
      const body = { kind: 'booths', key: 'eve', event: { type: 'end' }, once: 'a' };
      await settle(api(requestOf('ask', body, { user: 'eve' })));
      await sim.advance(1_000);
    }
    expect((await settle(booths.list())).map(({ key }) => key)).toEqual(['ann']);
  });

  test('that finished under another machine version is unavailable after it has moved, and the error names that version', async () => {
    const kind = (version: string) => ({
      machine: createMachine(
        { ...table.config, version } as object,
        table.implementations as object,
      ),
    });
    const { tell, stop, watch, errors } = await openClub('rooms', { nodes: 2, kind });
    await tell({ type: 'end' });
    await stop('n2');
    expect((await watch('ann'))()).toEqual(['unavailable']);
    expect(errors).toEqual([expect.stringContaining(`A room of 'tables' has version "n2"`)]);
  });

  test('in a state that only the machine of newer nodes has is reported to `onError` with a remedy', async () => {
    const older = createMachine({ initial: 'open', states: { open: {} } });
    const newer = createMachine({ initial: 'overtime', states: { overtime: {} } });
    const { sim, settle } = await openClub('rooms', { nodes: 2 });
    const games = rooms(sim.node('n1').cluster, { name: 'games', machine: older });
    await settle(rooms(sim.node('n2').cluster, { name: 'games', machine: newer }).list());
    for (const key of 'abcdefgh') await settle(games.create(key));
    const errors: unknown[] = [];
    const api = web({
      caller: () => ({ id: 'ann' }),
      kinds: { games: expose(games, { read: () => true, view: () => ({}) }) },
      onError: (error) => errors.push(error),
    });
    for (const key of 'abcdefgh') await settle(api.read(requestOf('watch', {}), 'games', key));
    expect(errors[0]).toMatchObject({
      message: expect.stringMatching(/^A room of 'games' is unavailable .*'overtime'/),
      hint: expect.stringContaining('deploy a new state before the transitions'),
    });
  });

  test('whose machine throws on a page’s event causes a warning that contains the error, with secrets hidden', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const score = () => {
      throw new TypeError('scroe is undefined, token=abc');
    };
    const machine = createMachine({ on: { hit: { guard: score } } });
    const { sim, settle } = await openClub('rooms');
    const games = rooms(sim.node('n1').cluster, { name: 'games', machine });
    await settle(games.create('g'));
    const rules = { read: () => true, send: () => true, view: () => ({}), events: { hit: null } };
    const api = web({ caller: () => ({ id: 'ann' }), kinds: { games: expose(games, rules) } });
    await settle(
      api(requestOf('ask', { kind: 'games', key: 'g', event: { type: 'hit' }, once: 'a' })),
    );
    expect(warn.mock.calls.join('\n')).toMatch(
      /the machine threw.* Cause: .*scroe is undefined, token=\[hidden]/,
    );
  });

  test.each([
    ['n1', 'n2'],
    ['n2', 'n1'],
  ])(
    'on %s that has had only presence reports does not replace a copy with real events when a partition heals',
    async (watched, played) => {
      const { sim, on, settle, page, ask, context } = await openClub('rooms', { nodes: 2 });
      sim.cut('n1', 'n2');
      await sim.advance(30_000);
      for (const node of [watched, played]) await settle(on(node).tables.create('t'));
      page('ann', watched);
      await ask('bob', PLAY, 'a', played);
      await sim.advance(40_000);
      sim.restore();
      await sim.advance(60_000);
      expect(await context()).toMatchObject({ plays: 1, online: ['ann'] });
    },
  );
});
