/**
 * Actors of another process as targets of XState's `sendTo` and as sources of RxJS observables, and
 * what happens when they fail.
 */
import { lastValueFrom, toArray } from 'rxjs';
import { expect, test } from 'vitest';
import { createActor, sendTo, setup } from 'xstate';
import type { DeadLetter, Ref } from '../../../src/index.ts';
import { Downs, downOf } from '../../actors/downs.ts';
import { otherProcess } from '../../support/other-process.ts';

const both = otherProcess({ limits: { maxMailbox: 3 } });

test('`down$` emits the end of a remote actor, and completes', async () => {
  const { actors, there } = both();
  const ref = await actors.spawn('counter', { on: there });
  const told = lastValueFrom(actors.down$(ref).pipe(toArray()));
  // This ask arrives after the monitor request.
  await ref.ask({ type: 'read' });
  ref.send({ type: 'add', by: 3 });
  ref.send({ type: 'finish' });
  expect(await told).toEqual([{ ref, reason: 'normal', output: 3 }]);
});

test('a remote machine replies with sendTo, and has the id that it was spawned with', async () => {
  const { actors, there } = both();
  const ref = await actors.spawn('courier', { on: there, id: 'the courier' });
  expect(await ref.ask({ type: 'who' })).toEqual({ type: 'name', id: 'the courier' });
  // The id is not used for lookups, so a duplicate is not refused.
  const other = await actors.spawn('courier', { on: there, id: 'the courier' });
  expect(await other.ask({ type: 'who' })).toEqual({ type: 'name', id: 'the courier' });
  expect(other.equals(ref)).toBe(false);
});

test('registering a name that a remote actor holds fails with `NAME_TAKEN`, and the error names the holder', async () => {
  const { actors, there } = both();
  const [ref, other] = [
    await actors.spawn('courier', { on: there }),
    await actors.spawn('courier', { on: there }),
  ];
  for (const options of [{}, { scope: 'node' }] as const) {
    await actors.register('the post', ref, options);
    const refused = actors.register('the post', other, options);
    await expect(refused).rejects.toMatchObject({ code: 'NAME_TAKEN', holder: { id: ref.id } });
  }
});

test('references in the contexts of local and remote machines are targets of sendTo', async () => {
  const { actors, there } = both();
  const counter = await actors.spawn('counter', { on: there });
  let arrived = (_: unknown) => {};
  const parcel = new Promise((resolve) => {
    arrived = resolve;
  });
  actors.behaviors.register('addressee', (message: unknown) => arrived(message));
  const to = await actors.spawn('addressee');
  const courier = await actors.spawn('courier', { on: there, input: { to } });
  const sender = setup({
    types: { context: {} as { readonly counter: Ref; readonly courier: Ref } },
  }).createMachine({
    context: { counter, courier },
    on: {
      add: {
        actions: sendTo(
          ({ context }) => context.counter,
          () => ({ type: 'add', by: 5 }),
        ),
      },
      bring: {
        actions: sendTo(
          ({ context }) => context.courier,
          () => ({ type: 'bring', parcel: { type: 'flowers' } }),
        ),
      },
    },
  });
  const sending = createActor(sender).start();
  sending.send({ type: 'add' });
  sending.send({ type: 'bring' });
  expect(await parcel).toEqual({ type: 'flowers' });
  expect(await counter.ask({ type: 'read' })).toBe(5);
  sending.stop();
});

test('a message for a full mailbox is a dead letter on the receiving node', async () => {
  const { here, actors, there, child } = both();
  const letters: DeadLetter[] = [];
  const listening = actors.deadLetters$.subscribe((letter) => letters.push(letter));
  const ref = await actors.spawn('silent', { on: there });
  for (const type of ['first', 'second', 'third', 'fourth', 'fifth']) ref.send({ type });
  await (await actors.spawn('echo', { on: there })).ask('behind them');
  const letter = { target: ref.id, from: here.id, reason: 'mailbox_full', count: 1 };
  const all = await child.stress<readonly DeadLetter[]>('deadLetters');
  expect(all.filter(({ target }) => target === ref.id)).toEqual([
    { ...letter, message: 'fourth' },
    { ...letter, message: 'fifth' },
  ]);
  expect(letters).toEqual([]);
  listening.unsubscribe();
});

/** Waits until the actor has restarted after its last failure, and makes it fail. */
async function fail(ref: Ref, message: string): Promise<void> {
  await expect.poll(() => ref.ask({ type: 'read' }).catch(() => null)).toBe(7);
  ref.send({ type: 'fail', message });
}

test('a remote actor ends at its restart limit, and its monitor sees each failure', async () => {
  const { actors, there } = both();
  const ref = await actors.spawn('mortal', { on: there, input: { from: 7 } });
  const told: unknown[] = [];
  const down = new Promise((resolve) => {
    actors.monitor(ref, resolve, ({ error }) => told.push(error));
  });
  for (const message of ['once', 'twice', 'too often']) await fail(ref, message);
  expect(await down).toMatchObject({ reason: 'error', error: { message: 'too often' } });
  expect(told).toMatchObject([{ message: 'once' }, { message: 'twice' }]);
  await expect(ref.ask({ type: 'read' })).rejects.toMatchObject({ reason: 'no_actor' });
});

test('a remote actor whose failures are further apart than the window of its restart limit is restarted each time', async () => {
  const { here, actors, there } = both();
  const ref = await actors.spawn('lasting', { on: there, input: { from: 7 } });
  const downs = new Downs();
  actors.monitor(ref, downs.add);
  const last = downOf(here, ref);
  for (const message of ['once', 'twice', 'a third time']) await fail(ref, message);
  await expect.poll(() => ref.ask({ type: 'read' }).catch(() => null)).toBe(7);
  await ref.stop();
  expect((await last).reason).toBe('stopped');
  expect(downs.all).toMatchObject([{ reason: 'stopped' }]);
});
