/** A step that returns an Observable, in an entity and in plain XState. */
import { connectable, defer, EMPTY, finalize, NEVER, of, throwError } from 'rxjs';
import { expect, expectTypeOf, test } from 'vitest';
import { createActor, toPromise } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { limit, sequence, step } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';

test('a job retries an Observable that fails, and stores its last value, or undefined without one', async () => {
  const machine = sequence()
    .step('count', ({ attempt }) => (attempt === 1 ? throwError(() => new Error('503')) : of(1, 2)))
    .step('emit', async () => EMPTY)
    .done(({ count, emit }) => [count + 1, emit]);
  const kind = defineKind({ name: 'jobs', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'j');
  await site.sim.advance(5_000);
  expect([(await site.snapshot(kind, 'j')).output.value, site.troubles]).toEqual([
    [3, undefined],
    [],
  ]);
});

test('a timeout unsubscribes from the Observable, and frees the permit for the next attempt', async () => {
  const log: string[] = [];
  const hanging$ = NEVER.pipe(finalize(() => log.push('unsubscribed')));
  const machine = sequence()
    .step(
      'post',
      ({ attempt }) => (attempt === 1 ? hanging$ : defer(async () => log.push('sent'))),
      {
        limit: limit('hooks', { perNode: 1 }),
      },
    )
    .done();
  const kind = defineKind({ name: 'jobs', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'j');
  await site.sim.advance(65_000);
  expect([log, (await site.snapshot(kind, 'j')).value]).toEqual([['unsubscribed', 'sent'], 'done']);
});

test('in plain XState, the output of a step is the last value of its Observable', async () => {
  const outputs = [step(() => of('a', 'b')), step(async () => of('c'))].map((logic) =>
    toPromise(createActor(logic).start()),
  );
  expectTypeOf(outputs).toEqualTypeOf<Promise<string>[]>();
  expect(await Promise.all(outputs)).toEqual(['b', 'c']);
});

test('a step that is stopped before its function has returned never subscribes', async () => {
  let requests = 0;
  createActor(step(async () => defer(async () => ++requests)))
    .start()
    .stop();
  await new Promise(setImmediate);
  expect(requests).toBe(0);
});

test('a step gets the value of an Observable that is already running', async () => {
  const emit = step(() => {
    const sent$ = connectable(defer(async () => 'sent'));
    sent$.connect();
    return sent$;
  });
  expect(await toPromise(createActor(emit).start())).toBe('sent');
});

test('a job gets the value of an Observable that is already running', async () => {
  const emit = () => {
    const sent$ = connectable(defer(async () => 'sent'));
    sent$.connect();
    return sent$;
  };
  const machine = sequence()
    .step('emit', emit)
    .done(({ emit }) => emit);
  const job = createActor(machine).start();
  expect(await toPromise(job)).toEqual({ outcome: 'done', value: 'sent' });
});
