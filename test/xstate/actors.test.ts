/** Undocumented fields of XState's actors, logic and snapshots, for actors and for the page. */
import { describe, expect, test } from 'vitest';
import type { AnyActorLogic } from 'xstate';
import { logicOf, observersOf, parentOf, phaseOf, setParent } from '../../src/xstate/actors.ts';
import { edgesIn, type Inspection, replaceInspector } from '../../src/xstate/inspection.ts';
import { endsByValue, guardsIn, hasTransition, spawnedBy } from '../../src/xstate/logic.ts';
import { liveFieldsOf } from '../../src/xstate/snapshots.ts';
import { isPlanning, plannedBy, sendTo } from '../../src/xstate/systems.ts';
import { versions } from './versions.ts';

describe.each(versions)('in the %s supported version of XState,', (_, xstate) => {
  const { createActor, createMachine } = xstate;
  const source = { subscribe: () => ({ unsubscribe: () => {} }) };

  test('`phaseOf` reads whether an actor is unstarted, running or stopped', () => {
    const actor = createActor(createMachine({}));
    const phases = [phaseOf(actor)];
    actor.start();
    phases.push(phaseOf(actor));
    actor.stop();
    expect([...phases, phaseOf(actor)]).toEqual(['unstarted', 'running', 'stopped']);
  });

  test('`observersOf` counts the subscribers of an actor', () => {
    const actor = createActor(createMachine({})).start();
    const subscription = actor.subscribe(() => {});
    actor.subscribe(() => {});
    expect(observersOf(actor)).toBe(2);
    subscription.unsubscribe();
    expect(observersOf(actor)).toBe(1);
  });

  test('`parentOf` reads the parent of a child, and `setParent` on a copy leaves the original unchanged', () => {
    const kid = xstate.fromCallback(() => {});
    const parent = createActor(createMachine({ invoke: { src: kid, id: 'kid' } })).start();
    const { kid: child } = parent.getSnapshot().children;
    if (!child) throw new Error('the machine has no child');
    expect([parentOf(child), parentOf(parent)]).toEqual([parent, undefined]);
    const copy = Object.create(child);
    setParent(copy, child);
    expect([parentOf(copy), parentOf(child)]).toEqual([child, parent]);
  });

  test('an actor exposes its logic, and only promise logic ends with a value', () => {
    const logics: Readonly<Record<string, AnyActorLogic>> = {
      promise: xstate.fromPromise(async () => 1),
      callback: xstate.fromCallback(() => {}),
      observable: xstate.fromObservable(() => source),
      'event observable': xstate.fromEventObservable(() => source),
      function: xstate.fromTransition((state: number) => state, 0),
    };
    for (const logic of Object.values(logics)) expect(logicOf(createActor(logic))).toBe(logic);
    const ending = Object.entries(logics).filter(([, logic]) => endsByValue(logic));
    expect(ending.map(([name]) => name)).toEqual(['promise']);
  });

  test('the system lists scheduled events with their actors and times', () => {
    const waiting = createMachine({ id: 'w', after: { 5000: {}, 2000: {} } });
    const machine = createMachine({ id: 'm', invoke: { src: waiting, id: 'kid' } });
    const before = Date.now();
    const actor = createActor(machine).start();
    const after = Date.now();
    const { kid } = actor.getSnapshot().children;
    const planned = kid ? plannedBy(kid) : [];
    expect(planned.map(({ event }) => event)).toEqual([
      'xstate.after.2000.w',
      'xstate.after.5000.w',
    ]);
    expect(planned[0]?.due).toBeGreaterThanOrEqual(before + 2_000);
    expect(planned[0]?.due).toBeLessThanOrEqual(after + 2_000);
    expect([plannedBy(actor), isPlanning(actor)]).toEqual([[], true]);
    actor.stop();
    expect(isPlanning(actor)).toBe(false);
  });

  test('the system reports each microstep, with its edges, to one inspector function', () => {
    const actor = createActor(
      createMachine({ initial: 'a', states: { a: { on: { GO: 'b' } }, b: {} } }),
    );
    const told: Inspection[] = [];
    const tell = replaceInspector(actor.system, (each) => void told.push(each));
    actor.start().send({ type: 'GO' });
    expect(tell).toBeTypeOf('function');
    const steps = told.filter(({ type }) => type === '@xstate.microstep');
    expect(steps.flatMap(edgesIn).map(({ eventType }) => eventType)).toEqual(['GO']);
    const last = told.at(-1);
    expect([last?.type, last?.actorRef]).toEqual(['@xstate.snapshot', actor]);
    expect(last?.snapshot).toBe(actor.getSnapshot());
  });

  test('`hasTransition` is true for an empty transition, and false for a refused or unknown event', () => {
    const actor = createActor(
      createMachine({ on: { IGNORED: {}, OTHER: { guard: () => false } } }),
    );
    const snapshot = actor.start().getSnapshot();
    const taken = ['IGNORED', 'OTHER', 'UNKNOWN'].map((type) => hasTransition(snapshot, { type }));
    expect(taken).toEqual([true, false, false]);
  });

  test('a `spawnChild` action exposes the logic that it starts', () => {
    const kid = xstate.fromCallback(() => {});
    expect(spawnedBy(xstate.spawnChild(kid))).toEqual({ src: kid });
    expect(spawnedBy(xstate.log('x'))).toBe(null);
  });

  test('composite guards expose the guards that they combine', () => {
    const { and, not, or } = xstate;
    expect(guardsIn(and(['a', 'b']))).toEqual(['a', 'b']);
    expect(guardsIn(or(['a', 'b']))).toEqual(['a', 'b']);
    expect(guardsIn(not('a'))).toEqual(['a']);
    expect([and(['a']).name, or(['a']).name, not('a').name]).toEqual(['and', 'or', 'not']);
    expect(guardsIn('a')).toBe(null);
  });

  test('snapshots contain the fields that `liveFieldsOf` lists as references to running code', () => {
    const machine = createActor(createMachine({})).start().getSnapshot();
    const observable = createActor(xstate.fromObservable(() => source))
      .start()
      .getSnapshot();
    for (const snapshot of [machine, observable]) {
      expect(Object.keys(snapshot)).toEqual(expect.arrayContaining([...liveFieldsOf(snapshot)]));
    }
    expect(liveFieldsOf(machine)).toEqual(['machine', '_nodes']);
  });

  test('`sendTo` delivers by calling the `_send` method of its target', () => {
    const got: unknown[] = [];
    const target = Object.assign(createActor(createMachine({})), {
      _send: (event: unknown) => void got.push(event),
    });
    const machine = createMachine({ entry: xstate.sendTo(target, { type: 'A' }) });
    createActor(machine).start();
    sendTo(target, { type: 'B' });
    expect(got).toEqual([{ type: 'A' }, { type: 'B' }]);
  });
});
