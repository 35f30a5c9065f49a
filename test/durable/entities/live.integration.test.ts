import { describe, expect, test } from 'vitest';
import { createMachine, raise } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { liveKindOf } from '../../../src/durable/live.ts';
import { start } from './live.fixtures.ts';

describe('an ask with the option `expect`', () => {
  test('is refused when an event of the same write has changed a field that was read', async () => {
    const { live, settle, reasonOf } = await start();
    const asAnn = () =>
      live.ask('o-1', { type: 'note' }, { expect: { context: { owner: 'ann' } } });
    const give = { type: 'give', to: 'bob' };
    const calls = [asAnn(), asAnn(), live.ask('o-1', give, {}), asAnn()];
    expect(await settle(Promise.all(calls.map(reasonOf)))).toEqual([
      'ran',
      'ran',
      'ran',
      'unexpected no',
    ]);
  });
});

test('a `by` that is not a string is refused before the event is sent', async () => {
  const { of } = await start();
  const asked = of('orders')
    .get('o-1')
    .ask({ type: 'note' }, { by: 7 as never });
  await expect(asked).rejects.toMatchObject({ code: 'INVALID_ENTITY_OPTION' });
});

test('a watcher gets every `after` delay, but only the 32 earliest of the other delayed events', async () => {
  const ids = Array.from({ length: 40 }, (_, at) => `hold-${at}`);
  const entry = ids.map((id, at) => raise({ type: 'end' }, { id, delay: 60_000 + at })).reverse();
  const machine = createMachine({ entry, after: { 90000: {} }, on: { end: {} } });
  const { sim, settle } = await start();
  const holds = entities(sim.node('n2').cluster, defineKind({ name: 'holds', machine }));
  await settle(holds.create('h'));
  let names: readonly string[] | undefined;
  const end = liveKindOf(holds)?.watch('h', {
    next: (seen) => {
      names = seen?.delays.map(({ name }) => name);
    },
    error: () => {},
  });
  await sim.advance(1_000);
  end?.();
  expect(names).toEqual([...ids.slice(0, 32), '90000']);
});
