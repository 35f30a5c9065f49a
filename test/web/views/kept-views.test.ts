import { expect, onTestFinished, test, vi } from 'vitest';
import { openBoard, TEXT } from '../board.ts';

function watchWarnings(): unknown[] {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
}

const warning = (text: string) => [
  expect.stringContaining(text),
  { code: 'CHARTMESH_WEB_WHOLE_VIEWS' },
];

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
