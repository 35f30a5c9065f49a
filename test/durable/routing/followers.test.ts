import { expect, test } from 'vitest';
import { noState, type ShownState } from '../../../src/durable/entity/storage/shown-state.ts';
import { Followers } from '../../../src/durable/routing/followers.ts';
import { systemClock } from '../../../src/system/clock.ts';

const shown = (version: number): ShownState => ({
  ...noState(7),
  state: {},
  generation: 'a',
  version,
});

test('a watcher gets its first state even if it joins while the state is being read for a watcher that has left', async () => {
  let present = shown(1);
  const followers = new Followers(systemClock, (_kind, _key, request, { signal }) =>
    request.type === 'next' && request.tag === present.tag
      ? new Promise((_, reject) => signal?.addEventListener('abort', reject))
      : Promise.resolve(present),
  );
  const told: string[] = [];
  const watch = (name: string) =>
    followers.watch('tills', 't', {
      next: ({ version }) => told.push(`${name} ${version}`),
      error: () => {},
    });
  const settled = () => new Promise(setImmediate);
  const endFirst = watch('first');
  await settled();
  // After a deploy, the same record yields a different state, while the pending request for a
  // change stays pending.
  present = shown(2);
  watch('second')();
  const endThird = watch('third');
  await settled();
  endFirst();
  endThird();
  expect(told).toEqual(['first 1', 'third 2']);
});

test('watchers get no state that equals the last one, also with an invalid Date', async () => {
  const invalid = () => new Date(Number.NaN);
  const values = [new Date(0), invalid(), invalid(), [Number.NaN], new Set([Number.NaN])];
  const states = values.map((at, tag) => ({ ...shown(1), tag, state: { context: { at } } }));
  const followers = new Followers(systemClock, async () => states.shift() ?? new Promise(() => {}));
  const told: unknown[] = [];
  const end = followers.watch('tills', 't', { next: ({ tag }) => told.push(tag), error: () => {} });
  await new Promise(setImmediate);
  end();
  expect(told).toEqual([0, 1, 3, 4]);
});
