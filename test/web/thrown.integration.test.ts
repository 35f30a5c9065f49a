/** A room throws on the request of a page. The log names the line, and the page learns nothing. */
import { expect, test } from 'vitest';
import { assign } from 'xstate';
import { openClub, table } from './club.ts';
import { requestOf } from './web-nodes.ts';

const count = assign((): never => {
  throw new Error('no score');
});

async function brokenClub() {
  const club = await openClub('rooms', {
    kind: () => ({ machine: table.provide({ actions: { count: count as never } }) }),
  });
  const messages: string[] = [];
  club.sim.node('n1').cluster.events$.subscribe((event) => {
    if (event.type === 'warning') messages.push(event.message);
  });
  return { ...club, messages };
}

test('fifty events that make a room throw cause only two warnings, and no response contains the error', async () => {
  const { on, settle, sim, messages } = await brokenClub();
  for (let click = 0; click < 50; click += 1) {
    const body = { kind: 'tables', key: 't', event: { type: 'play' }, once: `click-${click}` };
    const response = await settle(on().api(requestOf('ask', body, { user: `user-${click}` })));
    expect(await response.text()).not.toMatch(/no score|\.ts/);
    await sim.advance(10);
  }
  await sim.advance(2_000);
  const warning =
    /"tables\/t" has refused.*no score \(on "play", at .*thrown\.integration\.test\.ts:\d+/;
  expect(messages).toEqual([expect.stringMatching(warning), expect.stringMatching(warning)]);
});

test('if a room throws on `viewer.joined`, the error passed to `onError` names the source line', async () => {
  const { page, sim, errors } = await brokenClub();
  page('seatless');
  await sim.advance(1_000);
  expect(errors).toEqual([expect.stringMatching(/"tables\/t" threw.*at .*club\.ts:\d+/)]);
});
