import { expect, onTestFinished, test, vi } from 'vitest';
import { run } from '../../../harness/child-process.mjs';
import { freePort } from '../../support/free-port.ts';
import { openBoard, TEXT } from '../board.ts';
import { RandomJson } from '../random-json.ts';

function watchWarnings(): unknown[] {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
}

const warning = (text: string) => [
  expect.stringContaining(text),
  { code: 'CHARTMESH_WEB_WHOLE_VIEWS' },
];

test.each([1, 2, 3])(
  'a page that gets patches always shows exactly its own view, despite delays, lost responses and revoked access: seed %i',
  { tags: 'slow' },
  async (seed) => {
    const random = new RandomJson(seed);
    const { sim, settle, page } = await openBoard({ streamMs: 8_000 });
    const [ann, bob] = [page('ann'), page('bob')];
    const history: unknown[] = [null];
    const shown: { user: string; round: number; json: string }[] = [];
    for (const { user, actor } of [ann, bob]) {
      actor.subscribe(({ context }) => {
        if (context) shown.push({ user, round: context.round, json: JSON.stringify(context) });
      });
    }
    for (let round = 1; round <= 60; round += 1) {
      const { line } = random.below(2) ? ann : bob;
      line.delayMs = random.below(4) ? 0 : 400;
      line.loses = ['ask', 'watch'][random.below(10)] ?? '';
      history.push(random.edited(history.at(-1)));
      const { actor } = round % 10 === 0 || random.below(2) ? ann : bob;
      await settle(actor.ask({ type: 'set', json: JSON.stringify(history.at(-1)) }));
      await sim.advance(random.below(300));
    }
    await sim.advance(10_000);
    expect(shown.length).toBeGreaterThan(100);
    for (const { user, round, json } of shown) {
      const hands = ['ann', 'bob'].map((id) => ({
        of: id === user ? `${round} secret of ${id}` : '',
      }));
      expect(json).toBe(JSON.stringify({ round, data: history[round], text: TEXT, hands }));
    }
    for (const { actor, line } of [ann, bob]) {
      expect(actor.getSnapshot().context?.round).toBe(60);
      expect(line.received).toContain('"type":"change"');
      expect(line.received).toContain('"since"');
    }
    expect(ann.line.received).not.toContain('of bob');
    expect(bob.line.received).not.toMatch(/of ann|9 secret/);
  },
);

test('only the first ask response from each server process contains the whole view, and later ones contain patches', async () => {
  const { sim, settle, page } = await openBoard();
  const { actor, line } = page('ann');
  await sim.advance(500);
  line.received = '';
  for (let n = 0; n < 6; n += 1) await settle(actor.ask({ type: 'set', json: '1' }));
  expect(line.received.split(TEXT).length - 1).toBe(2);
});

test('a view’s tag yields a patch only once, and only for the same caller on the same handler', async () => {
  const { ask, second } = await openBoard();
  const { tag } = await ask('ann', []);
  const whole = { state: { context: { text: TEXT } } };
  expect(await ask('bob', [tag])).toMatchObject(whole);
  expect(await ask('ann', [tag], second)).toMatchObject(whole);
  expect(await ask('ann', tag)).toMatchObject(whole);
  expect(await ask('ann', [null, {}, tag])).toMatchObject({
    since: tag,
    patch: { context: { round: [5] } },
  });
  expect(await ask('ann', [tag])).toMatchObject(whole);
});

test('parts of a view that several viewers share count only once toward `stateBytes`', async () => {
  const { ask, watch } = await openBoard({ stateBytes: 100_000 });
  const streams = [];
  for (let n = 0; n < 10; n += 1) streams.push(await watch(n ? `viewer ${n}` : 'ann'));
  await ask('ann');
  expect(streams.map((frames) => frames.at(-1)?.type)).toEqual(Array(10).fill('change'));
});

test.each([
  ['stateBytes', ['solo 1', 'solo 2', 'solo 3', 'solo 4'], 'state'],
  ['stateBytesPerCaller', ['ann', 'ann', 'ann', 'bob'], 'change'],
])(
  'streams whose remembered views would exceed half of %s get whole views instead of patches, until other streams end',
  async (limit, users, last) => {
    const { sim, ask, watch } = await openBoard({ [limit]: 100_000, streamMs: 2_000 });
    const warnings = watchWarnings();
    for (let round = 0; round < 2; round += 1) {
      const streams = [];
      for (const user of users) streams.push(await watch(user));
      await ask('ann');
      expect(streams.map((frames) => frames[2]?.type)).toEqual(['change', 'change', 'state', last]);
      await sim.advance(2_000);
    }
    expect(warnings).toEqual([warning(`streams exceed 50% of limits.${limit} (100000)`)]);
  },
);

test.each([
  ['stateBytes', 'solo'],
  ['stateBytesPerCaller', 'ann'],
])(
  'ask responses whose remembered views would exceed a quarter of %s get no tag for later patches, until others expire',
  async (limit, user) => {
    const { sim, ask } = await openBoard({ [limit]: 100_000, streamMs: 2_000 });
    const warnings = watchWarnings();
    expect(await ask('ann', [])).toHaveProperty('tag');
    expect(Object.keys(await ask(user, []))).toEqual(['caller', 'state']);
    await sim.advance(2_000);
    expect(await ask(user, [])).toHaveProperty('tag');
    expect(warnings).toEqual([warning(`answers exceed 25% of limits.${limit} (100000)`)]);
  },
);

test('a view that the handler remembers for later patches does not keep the process from exiting', {
  tags: 'slow',
  timeout: 60_000,
}, async () => {
  const program = `
    import { Cluster } from 'chartmesh';
    import { rooms } from 'chartmesh/sharding';
    import { expose, web } from 'chartmesh/web';
    import { createMachine } from 'xstate';
    await Cluster.start({ nodeName: 'a', host: '127.0.0.1', port: ${await freePort()}, logger: false });
    const boards = rooms(Cluster, { name: 'boards', machine: createMachine({ on: { go: {} } }) });
    await boards.create('b');
    const view = () => 'x'.repeat(2_000);
    const rules = { read: () => true, send: () => true, events: { go: null }, view };
    const kinds = { boards: expose(boards, rules) };
    const api = web({ caller: () => ({ id: 'ann' }), kinds, limits: { streamMs: 3_600_000 } });
    const response = await api(new Request('http://board.test/ask', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ kind: 'boards', key: 'b', once: '1', event: { type: 'go' }, has: [] }),
    }));
    console.log(await response.text());
    await Cluster.stop();`;
  const args = ['--input-type=module', '--eval', program];
  const { status, stdout } = await run(process.execPath, args, { timeout: 50_000 });
  expect(status).toBe(0);
  expect(JSON.parse(stdout)).toHaveProperty('tag');
});
