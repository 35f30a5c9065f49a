/** A reference has the type of an XState actor, and refuses what only a local actor can do. */
import { filter, firstValueFrom, from, lastValueFrom } from 'rxjs';
import { describe, expect, test } from 'vitest';
import {
  type AnyActorRef,
  createActor,
  createMachine,
  sendTo,
  stopChild,
  toPromise,
  waitFor,
} from 'xstate';
import { RemoteStateError } from '../../../src/errors/actors.ts';
import type { Ref } from '../../../src/index.ts';
import { spawnOn, startPair } from '../actor-pair.ts';

const job = createMachine({
  initial: 'waiting',
  states: {
    waiting: { on: { go: 'gone' } },
    gone: { on: { end: 'over' } },
    over: { type: 'final' },
  },
  output: 7,
});

const start = async () => {
  const { here, there } = await startPair();
  return spawnOn(here, there, job);
};

describe('a reference to a remote actor', () => {
  test.each<readonly [string, (ref: AnyActorRef) => unknown, RegExp]>([
    ['waitFor', (ref) => waitFor(ref, () => true), /firstValueFrom/],
    ['toPromise', (ref) => toPromise(ref), /lastValueFrom/],
    ['subscribe', (ref) => ref.subscribe(() => {}), /snapshots\$/],
    ['from', (ref) => firstValueFrom(from(ref as never)), /snapshots\$/],
    ['stopChild', (ref) => stopping(ref), /ref\.stop\(\)/],
    ['select', (ref) => ref.select((state) => state), /snapshots\$/],
    ['on', (ref) => ref.on('moved', () => {}), /send/],
    ['getSnapshot', (ref) => ref.getSnapshot(), /ref\.snapshot\(\)/],
    ['getPersistedSnapshot', (ref) => ref.getPersistedSnapshot(), /ref\.snapshot\(\)/],
  ])(
    'fails with RemoteStateError when used with %s, and the message names the alternative',
    async (_, call, advice) => {
      const ref = await start();
      const error = await Promise.resolve()
        .then(() => call(ref))
        .catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(RemoteStateError);
      expect(error).toMatchObject({ code: 'REMOTE_STATE', message: expect.stringMatching(advice) });
    },
  );

  test('supports `firstValueFrom` and `lastValueFrom` on `snapshots$`, in place of `waitFor` and `toPromise`', async () => {
    const ref = await start();
    const gone = firstValueFrom(ref.snapshots$.pipe(filter((state) => isIn(state, 'gone'))));
    ref.send({ type: 'go' });
    await gone;
    const last = lastValueFrom(ref.snapshots$);
    ref.send({ type: 'end' });
    expect(await last).toMatchObject({ status: 'done', output: 7 });
  });

  test('in the context of a machine works with `sendTo`, also with a delay, and does not break `getPersistedSnapshot`', async () => {
    const ref = await start();
    const machine = createMachine({
      types: { context: {} as { readonly to: Ref } },
      context: { to: ref },
      entry: [
        sendTo(({ context }) => context.to, { type: 'go' }),
        sendTo(({ context }) => context.to, { type: 'end' }, { delay: 1 }),
      ],
    });
    const last = lastValueFrom(ref.snapshots$);
    const actor = createActor(machine).start();
    expect(actor.getPersistedSnapshot()).toMatchObject({ status: 'active' });
    expect(await last).toMatchObject({ output: 7 });
  });
});

/** The error of a machine that stops a reference as its child. */
function stopping(ref: AnyActorRef): Promise<unknown> {
  const actor = createActor(createMachine({ on: { end: { actions: stopChild(ref) } } })).start();
  const ended = toPromise(actor);
  actor.send({ type: 'end' });
  return ended;
}

function isIn(state: unknown, value: string): boolean {
  return typeof state === 'object' && state !== null && Reflect.get(state, 'value') === value;
}
