import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import { openClub } from './club.ts';
import { ENGINES } from './engines.ts';

describe.each(ENGINES)('presence in %s', (engine) => {
  test('counts a caller once despite several tabs, renewed streams and a reload', async () => {
    const { page, doorAfter, errors } = await openClub(engine, { nodes: 2 });
    const [closeFirst, closeSecond] = [page('ann', 'n1'), page('ann', 'n2')];
    for (const user of ['eve', 'spectator']) page(user);
    expect(await doorAfter(500)).toBe('ann in');
    closeFirst();
    expect(await doorAfter(70_000)).toBe('ann in');
    closeSecond();
    await doorAfter(4_000);
    const closeReloaded = page('ann', 'n1');
    expect(await doorAfter(10_000)).toBe('ann in');
    closeReloaded();
    expect(await doorAfter(8_000)).toBe('ann in, ann out');
    expect(errors).toEqual([]);
  });

  test.each([
    [3_900, 'ann in, ann out'],
    [6_000, 'ann in'],
    [9_000, 'ann in'],
  ])(
    'keeps a caller present through renewals if `caller` takes %i ms, and has "%s" 8 s after the tab has closed',
    async (lookUpMs, door) => {
      const { page, doorAfter } = await openClub(engine, { lookUpMs });
      const close = page('ann', 'n1');
      expect(await doorAfter(90_000)).toBe('ann in');
      close();
      expect(await doorAfter(8_000)).toBe(door);
      expect(await doorAfter(20_000)).toBe('ann in, ann out');
    },
  );

  test('keeps a caller present between the polls of a hidden page', async () => {
    const { watch, doorAfter } = await openClub(engine);
    for (let polls = 0; polls < 3; polls += 1) {
      await watch('ann', { poll: true });
      expect(await doorAfter(15_000)).toBe('ann in');
    }
    expect(await doorAfter(10_000)).toBe('ann in, ann out');
  });

  test('ends when the caller loses read access, even if the page does not read its stream', async () => {
    const { stream, tell, doorAfter } = await openClub(engine);
    await stream('ann');
    await doorAfter(1_000);
    await tell({ type: 'ban', id: 'ann' });
    expect(await doorAfter(6_000)).toBe('ann in, ann out');
  });

  test('keeps a caller present during a deploy, and notices a closed tab within 8 s afterwards', async () => {
    const { page, deploy, doorAfter, errors, warnings } = await openClub(engine, { nodes: 2 });
    const close = page('ann');
    await doorAfter(1_000);
    await deploy();
    expect(await doorAfter(0)).toBe('ann in');
    close();
    expect(await doorAfter(8_000)).toBe('ann in, ann out');
    expect([errors, warnings]).toEqual([[], []]);
  });

  test('keeps a caller present while the machine throws on another caller’s `viewer.joined`, even during a deploy', async () => {
    const { page, deploy, doorAfter, errors } = await openClub(engine, { nodes: 2 });
    page('ann');
    await doorAfter(1_000);
    const close = page('seatless');
    expect(await doorAfter(60_000)).toBe('ann in');
    expect(errors[0]).toContain('threw on a report of presence');
    await deploy();
    page('bob');
    expect(await doorAfter(60_000)).not.toContain('out');
    close();
    expect(await doorAfter(30_000)).toBe('ann in, bob in');
  });

  test('admits callers who arrive after one whose `viewer.joined` throws', async () => {
    const { page, doorAfter, errors } = await openClub(engine);
    page('seatless');
    await doorAfter(1_000);
    page('ann');
    page('bob');
    expect(await doorAfter(2_000)).toBe('ann in, bob in');
    expect(await doorAfter(60_000)).toBe('ann in, bob in');
    expect(errors[0]).toContain('threw on a report of presence');
  });

  test('keeps callers present for 20 s after their handler is closed, so that their pages can reconnect', async () => {
    const { watch, on, doorAfter } = await openClub(engine);
    await watch('ann');
    on().api.close();
    expect(await doorAfter(19_000)).toBe('ann in');
    expect(await doorAfter(2_000)).toBe('ann in, ann out');
  });

  test('removes only the callers whose pages do not reconnect after their server process is killed', async () => {
    const { page, watch, kill, doorAfter } = await openClub(engine, { nodes: 2 });
    page('ann', 'n1');
    await doorAfter(1_000);
    await watch('bob', { node: 'n1' });
    kill('n1');
    expect(await doorAfter(46_000)).toBe('ann in, bob in, bob out');
  });

  test('neither delays the stop of the last node nor causes errors', async () => {
    const { watch, sim, settle, errors, warnings } = await openClub(engine);
    await watch('ann', { keys: ['t', 'none'] });
    await watch('bob', { poll: true });
    const began = sim.clock.now();
    await settle(sim.node('n1').cluster.stop());
    expect(sim.clock.now() - began).toBeLessThan(1_000);
    await sim.advance(30_000);
    expect([errors, warnings.filter((code) => code !== 'CHARTMESH_STATE_LOST')]).toEqual([[], []]);
  });

  test('is reported to the machine despite a `schema` that refuses presence events from pages and asks', async () => {
    const kind = () => ({ schema: v.object({ type: v.literal('play') }) });
    const { watch, ask, tell, doorAfter } = await openClub(engine, { kind });
    await watch('ann');
    const forged = { type: 'presence', from: 'x', callers: ['bob'] } as const;
    await expect(tell(forged)).rejects.toMatchObject({ reason: 'invalid' });
    expect(await ask('ann', forged, 'a')).toBe('invalid, no');
    expect(await ask('ann', { type: 'viewer.left' }, 'b')).toBe('invalid, no');
    expect(await doorAfter(0)).toBe('ann in');
  });

  test.each([{ by: 'ann' }, { callers: 'bob' }, { callers: [1] }])(
    'refuses a forged or malformed `presence` event with %o',
    async (fields) => {
      const { tell, doorAfter } = await openClub(engine);
      const event = { type: 'presence', from: 'x', callers: ['bob'], ...fields };
      await expect(tell(event as never)).rejects.toMatchObject({ reason: 'threw' });
      expect(await doorAfter(0)).toBe('');
    },
  );

  test('does not recreate an entity or room that was forgotten', async () => {
    const { watch, on, settle, doorAfter, errors } = await openClub(engine, {
      kind: () => ({ input: () => undefined }),
    });
    await watch('ann', { poll: true });
    await settle(on().tables.forget('t'));
    expect([await doorAfter(30_000), errors]).toEqual([undefined, []]);
  });

  test('tracks at most 1,000 callers of one key per handler, and a further caller sees `unavailable`', async () => {
    const { stream, watch, sim, context, errors } = await openClub(engine);
    for (let n = 0; n < 1_000; n += 1) await stream(`user ${n}`, { poll: true });
    await sim.advance(2_000);
    expect((await watch('late'))()).toEqual(['unavailable']);
    expect([(await watch('user 0'))(), (await watch('spectator'))()]).toEqual([[0], [0]]);
    expect((await context())?.online).toHaveLength(1_000);
    expect(errors).toEqual([expect.stringContaining('1000 callers of one key')]);
  });
});

test.each([12_000, 28_000, 70_000])(
  'no caller is reported as having left during a database outage of %i ms',
  async (ms) => {
    const { page, sim, doorAfter } = await openClub('entities', { nodes: 2 });
    page('ann');
    // The page's stream ends during the outage.
    await sim.advance(47_000);
    sim.store.cut();
    await sim.advance(ms);
    sim.store.heal();
    expect(await doorAfter(50_000)).toBe('ann in');
  },
);
