import { expect, test } from 'vitest';
import { openBoard } from '../board.ts';

/** A value that makes up most of the view, and has nothing in common with that of another round. */
const rowsOf = (round: number) => JSON.stringify(`${round}`.padEnd(20_000, '.'));

async function openPage() {
  const { sim, settle, page, watch } = await openBoard();
  const { actor, line } = page('ann');
  const frames = await watch('ann');
  async function set(json: string) {
    await settle(actor.ask({ type: 'set', json }));
    await sim.advance(200);
    expect(actor.getSnapshot().context?.data).toBe(JSON.parse(json));
  }
  /** One letter for each frame after the first state: `c` for a change, `s` for a whole state. */
  const letters = () => frames.slice(2).reduce((all, { type }) => all + type[0], '');
  return { set, letters, line };
}

test('a stream whose views keep changing completely switches to whole views, and tries a patch again now and then', async () => {
  const { set, letters } = await openPage();
  for (let round = 0; round < 20; round += 1) await set(rowsOf(round));
  expect(letters()).toBe('ccccssssscssssssssss');
});

test('a stream keeps sending patches after only three large ones in a row', async () => {
  const { set, letters } = await openPage();
  for (const round of [1, 2, 3, 3, 4, 5, 6, 6]) await set(rowsOf(round));
  expect(letters()).toBe('cccccccc');
});

test('streams and ask responses switch back from whole views to patches once the patches are small again', async () => {
  const { set, letters, line } = await openPage();
  for (let round = 0; round < 10; round += 1) await set(rowsOf(round));
  line.received = '';
  for (let round = 0; round < 4; round += 1) await set(rowsOf(10));
  expect(line.received).not.toContain('"since"');
  for (let round = 0; round < 12; round += 1) await set(rowsOf(10));
  line.received = '';
  for (let round = 0; round < 4; round += 1) await set(rowsOf(10));
  expect(letters()).toMatch(/sc{8,}$/);
  expect(line.received.length).toBeLessThan(2_000);
});
