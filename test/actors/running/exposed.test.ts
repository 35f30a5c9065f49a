import { describe, expect, onTestFinished, test } from 'vitest';
import { type AnyActorRef, createActor, setup } from 'xstate';
import type { Ref } from '../../../src/actors/refs/ref.ts';
import { ExposedActor } from '../../../src/actors/running/exposed.ts';
import {
  ActorLimitError,
  ClusterNotStartedError,
  NotSerializableError,
} from '../../../src/index.ts';
import { spawnOn, startEnd, startPair } from '../actor-pair.ts';
import { PLACES } from '../actor-places.ts';
import { brittle } from '../brittle.ts';
import { downOf, settled } from '../downs.ts';
import { tally } from './exposed.fixtures.ts';

function startTally() {
  const actor = createActor(tally).start();
  onTestFinished(() => void actor.stop());
  return actor;
}

function startFamily() {
  const parent = createActor(
    setup({ actors: { tally } }).createMachine({
      initial: 'on',
      states: {
        on: { invoke: { src: 'tally', id: 'tally' }, on: { off: 'off' } },
        off: {},
      },
    }),
  ).start();
  onTestFinished(() => void parent.stop());
  const child = parent.getSnapshot().children.tally;
  if (!child) throw new Error('it was invoked');
  return { parent, child };
}

describe.each(PLACES)(
  'an XState actor that is published with `expose`, and used by an actor %s,',
  (_, start) => {
    test('receives events and answers asks', async () => {
      const { here, there } = await start();
      const actor = startTally();
      const ref = here.node.cluster.actors.expose(actor);
      const other = await spawnOn(here, there, async ({ to }: { readonly to: Ref }) => {
        to.send({ type: 'add', by: 2 });
        to.send({ type: 'add', by: 3 });
        return to.ask({ type: 'read' });
      });
      expect(await other.ask({ to: ref })).toBe(5);
      expect(actor.getSnapshot().context.sum).toBe(5);
    });

    test('may be the invoked child of a machine, and is reported as `stopped` when its parent stops it', async () => {
      const { here, there } = await start();
      const { parent, child } = startFamily();
      const ref = here.node.cluster.actors.expose(child);
      const other = await spawnOn(here, there, async ({ to }: { readonly to: Ref }) =>
        to.ask({ type: 'read' }),
      );
      expect(await other.ask({ to: ref })).toBe(0);
      const down = downOf(here, ref);
      await settled(here, here);
      parent.send({ type: 'off' });
      expect((await down).reason).toBe('stopped');
    });
  },
);

describe('when an XState actor that is published with `expose` ends', () => {
  test('its monitors receive the reason', async () => {
    const { here, there } = await startPair();
    const { actors } = here.node.cluster;
    const done = startTally();
    const stopped = startTally();
    const failed = createActor(brittle);
    const errors: unknown[] = [];
    failed.subscribe({ error: (error) => errors.push(error) });
    failed.start();
    const downs = [done, stopped, failed].map((actor) => downOf(there, actors.expose(actor)));
    await settled(here, there);
    done.send({ type: 'close' });
    stopped.stop();
    failed.send({ type: 'break' });
    expect(await Promise.all(downs)).toMatchObject([
      { reason: 'normal' },
      { reason: 'stopped' },
      { reason: 'error', error: { name: 'RangeError', message: 'broken' } },
    ]);
    expect(errors).toHaveLength(1);
    expect(here.actors.node.incomingMonitors.size).toBe(0);
  });

  test('with an error that has no error listener, XState still throws it as an uncaught exception', async () => {
    const here = await startEnd('here');
    const { actors } = here.node.cluster;
    const heard = createActor(brittle);
    heard.subscribe({ error: () => {} });
    const unheard = createActor(brittle);
    for (const actor of [heard, unheard]) actors.expose(actor.start());
    const reported = uncaught();
    heard.send({ type: 'break', error: new Error('heard') });
    unheard.send({ type: 'break', error: new Error('unheard') });
    expect(await reported).toMatchObject([{ message: 'unheard' }]);
  });

  test('with an error that only `snapshots$` subscribers listen to, XState still throws it as an uncaught exception', async () => {
    const here = await startEnd('here');
    const { actors } = here.node.cluster;
    const heard = createActor(brittle).start();
    const unheard = createActor(brittle).start();
    const ends: unknown[] = [];
    for (const actor of [heard, unheard]) {
      actors.expose(actor).snapshots$.subscribe({ error: (error) => ends.push(error) });
    }
    heard.subscribe({ error: () => {} });
    await settled(here, here);
    const reported = uncaught();
    heard.send({ type: 'break', error: new Error('heard') });
    unheard.send({ type: 'break', error: new Error('unheard') });
    expect(await reported).toMatchObject([{ message: 'unheard' }]);
    await settled(here, here);
    expect(ends).toMatchObject([
      { cause: { message: 'heard' } },
      { cause: { message: 'unheard' } },
    ]);
  });

  test('with an error while the node observes its state, XState still throws it as an uncaught exception', async () => {
    const actor = createActor(brittle).start();
    const owner = { ended: () => {}, deadLetter: () => {}, threw: () => {} };
    new ExposedActor(actor, owner).observe(() => {});
    const reported = uncaught();
    actor.send({ type: 'break', error: new Error('unheard') });
    expect(await reported).toMatchObject([{ message: 'unheard' }]);
  });

  test('its unanswered asks fail with `stopped`', async () => {
    const { here, there } = await startPair();
    const mute = createActor(
      setup({}).createMachine({ on: { ask: { actions: () => {} } } }),
    ).start();
    const ref = here.node.cluster.actors.expose(mute);
    const asker = await spawnOn(here, there, ({ to }: { readonly to: Ref }) =>
      to.ask({ type: 'ask' }).catch(({ reason }) => reason),
    );
    const asked = asker.ask({ to: ref });
    await settled(here, there);
    mute.stop();
    expect(await asked).toBe('stopped');
  });

  test('before `expose` is called, a monitor on its reference reports `no_actor`', async () => {
    const here = await startEnd('here');
    const actor = startTally();
    actor.stop();
    const ref = here.node.cluster.actors.expose(actor);
    expect((await downOf(here, ref)).reason).toBe('no_actor');
    expect(here.node.cluster.actors.expose(actor).equals(ref)).toBe(true);
  });
});

describe('expose', () => {
  test('gives equal references for the same actor, and different ones for different actors', async () => {
    const here = await startEnd('here');
    const { actors } = here.node.cluster;
    const [one, two] = [startTally(), startTally()];
    expect(actors.expose(one).equals(actors.expose(one))).toBe(true);
    expect(actors.expose(one).equals(actors.expose(two))).toBe(false);
    const ref = actors.expose(one);
    // Never called: the compiler is what is tested.
    // @ts-expect-error: no such event
    const wrong = () => ref.send({ type: 'subtract' });
    expect(wrong).toBeTypeOf('function');
  });

  test('does not count in processCount, but respects maxActors', async () => {
    const here = await startEnd('here', { limits: { maxActors: 2 } });
    const { actors } = here.node.cluster;
    const [one, two, three] = [startTally(), startTally(), startTally()];
    actors.expose(one);
    actors.expose(two);
    expect(() => actors.expose(three)).toThrow(ActorLimitError);
    expect(here.node.cluster.getLocalNodeInfo().processCount).toBe(0);
    one.stop();
    expect(await actors.expose(three).ask({ type: 'read' })).toBe(0);
    expect(here.node.cluster.getLocalNodeInfo().processCount).toBe(0);
  });

  test('throws ActorLimitError when actors that are still starting have used up `maxActors`', async () => {
    const here = await startEnd('here', { limits: { maxActors: 1 } });
    const { actors } = here.node.cluster;
    let begin = () => {};
    const begun = new Promise<void>((resolve) => {
      here.actors.behaviors.register('slow', {
        init: () => {
          resolve();
          return new Promise<void>((ready) => {
            begin = ready;
          });
        },
        handleCall: () => [1, undefined],
        handleCast: () => undefined,
      });
    });
    const spawned = here.actors.spawn('slow');
    await begun;
    expect(() => actors.expose(startTally())).toThrow(ActorLimitError);
    begin();
    expect(await (await spawned).stop()).toBe(true);
    expect(await actors.expose(startTally()).ask({ type: 'read' })).toBe(0);
  });

  test('requires a running actor of this process, and a running node', async () => {
    const here = await startEnd('here');
    const { actors } = here.node.cluster;
    const ref = actors.expose(startTally());
    const mute = { send: () => {}, getSnapshot: () => ({ status: 'active' }) };
    for (const wrong of [null, 7, {}, () => 1, mute]) {
      expect(() => actors.expose(wrong as unknown as AnyActorRef)).toThrow(
        new TypeError('expose() takes an XState actor'),
      );
    }
    expect(() => actors.expose(ref as unknown as AnyActorRef)).toThrow(TypeError);
    await here.node.cluster.stop();
    expect(() => actors.expose(startTally())).toThrow(ClusterNotStartedError);
  });
});

describe('stopping', () => {
  test('an exposed root actor with `ref.stop()` stops the XState actor', async () => {
    const { here, there } = await startPair();
    const actor = startTally();
    const ref = here.node.cluster.actors.expose(actor);
    const stopper = await spawnOn(here, there, ({ to }: { readonly to: Ref }) => to.stop());
    expect(await stopper.ask({ to: ref })).toBe(true);
    expect(actor.getSnapshot().status).toBe('stopped');
    expect(await ref.stop()).toBe(false);
  });

  test('an exposed child by its reference fails, and the child keeps running', async () => {
    const here = await startEnd('here');
    const { child } = startFamily();
    const ref = here.node.cluster.actors.expose(child);
    await expect(ref.stop()).rejects.toMatchObject({
      ...{ code: 'ASK_FAILED', reason: 'failed', delivered: 'no' },
      cause: { message: 'only the parent of a child actor may stop it' },
    });
    expect(await ref.ask({ type: 'read' })).toBe(0);
  });

  test('an exposed root actor through the failure of a linked actor is reported as LINKED_ACTOR_DOWN', async () => {
    const { here, there } = await startPair();
    const actor = startTally();
    const { actors } = here.node.cluster;
    const ref = actors.expose(actor);
    const far = await spawnOn(here, there, brittle);
    await actors.link(ref, far);
    const down = downOf(there, ref);
    far.send({ type: 'break' });
    expect(await down).toMatchObject({ reason: 'error', error: { code: 'LINKED_ACTOR_DOWN' } });
    expect(actor.getSnapshot().status).toBe('stopped');
  });

  test('the node leaves exposed actors running', async () => {
    const { here, there } = await startPair();
    const [actor, { child }] = [startTally(), startFamily()];
    const { actors } = here.node.cluster;
    const downs = [actor, child].map((exposed) => downOf(there, actors.expose(exposed)));
    await settled(here, there);
    await here.node.cluster.stop();
    for (const down of downs) expect((await down).reason).toBe('node_down');
    expect([actor.getSnapshot().status, child.getSnapshot().status]).toEqual(['active', 'active']);
  });
});

describe('conceal', () => {
  test('revokes the reference of an exposed actor, while the actor keeps running', async () => {
    const { here, there } = await startPair();
    const actor = startTally();
    const { actors } = here.node.cluster;
    const ref = actors.expose(actor);
    const down = downOf(there, ref);
    await settled(here, there);
    expect(actors.conceal(actor)).toBe(true);
    expect(actors.conceal(actor)).toBe(false);
    expect((await down).reason).toBe('stopped');
    ref.send({ type: 'add', by: 1 });
    await expect(ref.ask({ type: 'read' })).rejects.toMatchObject({ reason: 'no_actor' });
    expect(actor.getSnapshot()).toMatchObject({ status: 'active', context: { sum: 0 } });
    expect(Reflect.get(actor, 'observers')).toHaveProperty('size', 0);
    const next = actors.expose(actor);
    expect(next.equals(ref)).toBe(false);
    expect(await next.ask({ type: 'read' })).toBe(0);
  });
});

test('concealing an observed actor removes all subscriptions to it', async () => {
  const here = await startEnd('here');
  const { actors } = here.node.cluster;
  const actor = startTally();
  for (let round = 0; round < 3; round += 1) {
    let isOver = false;
    const complete = () => {
      isOver = true;
    };
    actors.expose(actor).snapshots$.subscribe({ complete });
    await settled(here, here);
    expect(Reflect.get(actor, 'observers')).toHaveProperty('size', 2);
    actors.conceal(actor);
    expect(Reflect.get(actor, 'observers')).toHaveProperty('size', 0);
    await settled(here, here);
    expect(isOver).toBe(true);
  }
});

test('a message that contains an XState actor is refused with advice to use `expose`, and is accepted while the actor is exposed', async () => {
  const { here, there } = await startPair();
  const actor = startTally();
  const other = await spawnOn(here, there, ({ to }: { readonly to: Ref }) =>
    to.ask({ type: 'read' }),
  );
  const message = { type: 'x', to: actor };
  expect(() => other.send(message)).toThrow(
    'The message cannot be sent: to is an actor: send `expose(actor)` in its place',
  );
  here.node.cluster.actors.expose(actor);
  expect(await other.ask(message)).toBe(0);
  here.node.cluster.actors.conceal(actor);
  expect(() => other.send(message)).toThrow(NotSerializableError);
});

test('exposing a spawned actor returns its existing reference', async () => {
  const here = await startEnd('here');
  const { actors } = here.node.cluster;
  const selves: AnyActorRef[] = [];
  const ref = await spawnOn(
    here,
    here,
    setup({}).createMachine({ entry: ({ self }) => selves.push(self) }),
  );
  const [self] = selves;
  if (!self) throw new Error('it has started');
  expect(actors.expose(self).equals(ref)).toBe(true);
  expect(actors.conceal(self)).toBe(false);
  expect(await ref.stop()).toBe(true);
});

/** The errors that would have ended the process, up to the end of the next tick. */
async function uncaught(): Promise<readonly unknown[]> {
  const usual = process.listeners('uncaughtException');
  const errors: unknown[] = [];
  process.removeAllListeners('uncaughtException');
  await new Promise<void>((resolve) => {
    process.on('uncaughtException', (error) => {
      errors.push(error);
      setImmediate(resolve);
    });
  });
  process.removeAllListeners('uncaughtException');
  for (const listener of usual) process.on('uncaughtException', listener);
  return errors;
}
