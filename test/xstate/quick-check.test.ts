/** Machines take quick steps where nobody can tell them from those of XState. */
import { describe, expect, test, vi } from 'vitest';
import type { AnyActor, AnyActorScope, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { quickenerOf } from '../../src/xstate/quick-check.ts';
import { muteWarnings } from '../durable/executor/world.ts';
import { versions, type XState } from './versions.ts';

type Transition = AnyStateMachine['transition'];

/** XState binds its transitions, too. */
function replaceTransition(machine: AnyStateMachine, change: (own: Transition) => Transition) {
  const transition = change(machine.transition);
  machine.transition = Object.defineProperty(transition, 'name', { value: 'bound transition' });
}

/** The types of the events that XState itself takes. */
function slowEvents(machine: AnyStateMachine): readonly string[] {
  const types: string[] = [];
  replaceTransition(machine, (own) => (snapshot, event, scope) => {
    types.push(String(event.type));
    return own(snapshot, event, scope);
  });
  return types;
}

/** A later version of XState, whose steps give or do something else. */
function changed(
  xstate: XState,
  change: (next: AnyMachineSnapshot, scope: AnyActorScope) => AnyMachineSnapshot,
): XState {
  const known = new WeakSet<object>();
  const createActor = (machine: AnyStateMachine, options: object) => {
    if (!known.has(machine)) {
      replaceTransition(
        machine,
        (own) => (snapshot, event, scope) => change(own(snapshot, event, scope), scope),
      );
    }
    known.add(machine);
    return xstate.createActor(machine, options);
  };
  return { ...xstate, createActor: Object(createActor) };
}

muteWarnings();

describe.each(versions)('the %s version', (_, xstate) => {
  const { assign, createActor } = xstate;
  const quicken = quickenerOf(xstate);

  function chart(note: (args: { self: object }) => void = () => {}): AnyStateMachine {
    return xstate
      .createMachine({
        context: { n: 0 },
        initial: 'one',
        states: {
          one: {
            on: {
              go: { target: 'two', actions: ['note', assign({ n: 1 })] },
              '*': { actions: note },
            },
          },
          two: { on: { go: { guard: () => true, target: 'one' } }, tags: 'last' },
        },
      })
      .provide({ actions: { note } });
  }

  function run(machine: AnyStateMachine, prepare: (actor: AnyActor) => void, ...types: string[]) {
    const actor = createActor(machine);
    prepare(actor);
    actor.subscribe({ error: () => {} });
    actor.start();
    for (const type of types) actor.send({ type });
    return actor;
  }

  test('takes usual steps quickly, and leaves others to XState', () => {
    const machine = chart();
    const slow = slowEvents(machine);
    const actor = run(machine, quicken, 'go');
    expect(slow).toEqual([]);
    const snapshot = actor.getSnapshot();
    expect(snapshot).toMatchObject({ value: 'two', context: { n: 1 } });
    expect(snapshot.matches('two') && snapshot.hasTag('last')).toBe(true);
    expect(snapshot.can({ type: 'go' })).toBe(true);
    actor.send({ type: 'go' });
    actor.send({ type: 'other' });
    expect(slow).toEqual(['go', 'other']);
  });

  test.each<[string, Parameters<typeof changed>[1]]>([
    ['has a new field', (next) => Object.assign({}, next, { isNew: true })],
    [
      'has its fields in another order',
      (next) => Object(Object.fromEntries(Object.entries(next).reverse())),
    ],
    ['has another context', (next) => Object.assign({}, next, { context: { n: 7 } })],
    [
      'tells inspectors more',
      (next, { self, system }) => {
        Object(system)._sendInspectionEvent({ type: '@xstate.new', actorRef: self });
        return next;
      },
    ],
    [
      'throws',
      () => {
        throw new Error('a new error');
      },
    ],
  ])('leaves all steps to an XState that %s', (_, change) => {
    const machine = chart();
    const slow = slowEvents(machine);
    run(machine, quickenerOf(changed(xstate, change)), 'go');
    expect(slow).toEqual(['go']);
  });

  test('keeps all children that an `assign` spawns, and the context before it', () => {
    const child = xstate.fromTransition(
      (state) => state,
      ({ input }) => input,
    );
    const input = ({ context }: { context: { n: number } }) => context.n;
    const spawning = assign(({ spawn }) => ({
      n: 2,
      refs: ['a', 'b'].map((id) => spawn('child', Object({ id, input }))),
    }));
    const config = { context: { n: 0 }, on: { go: { actions: [assign({ n: 1 }), spawning] } } };
    const machine = xstate.createMachine(Object(config), { actors: { child } });
    const slow = slowEvents(machine);
    const { children, context } = run(machine, quicken, 'go').getSnapshot();
    expect(slow).toEqual([]);
    expect(Object.keys(children)).toEqual(['a', 'b']);
    expect(context.refs[1]).toBe(children.b);
    expect([context.n, children.b.getSnapshot().context]).toEqual([2, 1]);
  });

  test('keeps a child that is spawned for the input of another', () => {
    const child = xstate.fromTransition((state) => state, 0);
    const actions = assign(({ spawn }) => ({
      ref: spawn('child', Object({ id: 'a', input: () => spawn('child', { id: 'b' }) })),
    }));
    const machine = xstate.createMachine(Object({ on: { go: { actions } } }), {
      actors: { child },
    });
    expect(Object.keys(run(machine, quicken, 'go').getSnapshot().children)).toEqual(['b', 'a']);
  });

  test('does not copy the children for each one that an `assign` spawns', () => {
    const child = xstate.fromTransition((state) => state, 0);
    const actions = assign(({ spawn }) => ({ refs: [1, 2, 3].map(() => spawn(child)) }));
    const actor = run(xstate.createMachine(Object({ on: { go: { actions } } })), quicken, 'go');
    const resolve = vi.spyOn(Object(actions), 'resolve');
    actor.send({ type: 'go' });
    const copied = resolve.mock.calls.flatMap(([, before]) => Object.keys(Object(before).children));
    expect([copied, Object.keys(actor.getSnapshot().children).length]).toEqual([[], 6]);
  });

  test('fails as XState does at an `assign` without a context', () => {
    const machine = chart();
    const snapshot = { ...createActor(machine).getPersistedSnapshot(), context: undefined };
    const actor = createActor(machine, { snapshot });
    quicken(actor);
    actor.subscribe({ error: () => {} });
    actor.start().send({ type: 'go' });
    expect(String(actor.getSnapshot().error)).toContain('Cannot assign to undefined `context`');
  });

  test('runs an action that a program has replaced since the last step', () => {
    const seen: string[] = [];
    const actions = { note: () => seen.push('old') };
    const machine = xstate.createMachine({ on: { go: { actions: 'note' } } }, { actions });
    const actor = run(machine, quicken, 'go');
    machine.implementations.actions.note = () => seen.push('new');
    actor.send({ type: 'go' });
    expect(seen).toEqual(['old', 'new']);
  });

  test('stays quick with an XState that does the same', () => {
    const machine = chart();
    const slow = slowEvents(machine);
    run(machine, quickenerOf(changed(xstate, (next) => next)), 'go');
    expect(slow).toEqual([]);
  });

  test('leaves machines of another XState, and wrapped ones, as they are', () => {
    const [other] = versions.flatMap(([, each]) => (each === xstate ? [] : [each]));
    const machine = chart();
    const slow = slowEvents(machine);
    if (other) run(machine, quickenerOf(other), 'go');
    expect(slow).toEqual(['go']);
    const seen: string[] = [];
    const wrapped = chart();
    const { transition } = wrapped;
    wrapped.transition = (snapshot, event, scope) => {
      seen.push(String(event.type));
      return transition(snapshot, event, scope);
    };
    run(wrapped, quicken, 'go');
    expect(seen).toEqual(['go']);
  });

  test.each([
    ['a transition', { one: { on: { go: { target: 'two', later: 1 } } }, two: {} }, {}],
    ['a state', { one: { on: { go: 'two' } }, two: { later: 1 } }, {}],
    ['a machine', { one: { on: { go: 'two' } }, two: {} }, { later: 1 }],
  ])('leaves %s with an unknown field to XState', (_, states, more) => {
    const machine = xstate.createMachine(Object({ initial: 'one', states, ...more }));
    const slow = slowEvents(machine);
    expect(run(machine, quicken, 'go').getSnapshot().value).toBe('two');
    expect(slow).toEqual(['go']);
  });

  test('does nothing to an actor without a snapshot', () => {
    const logic = { ...xstate.fromTransition(() => 0, 0), getInitialSnapshot: () => undefined };
    expect(() => quicken(createActor(Object(logic)))).not.toThrow();
  });

  test('a program finds its own machine in the actor, also during a step', () => {
    const found: unknown[] = [];
    const machine = chart(({ self }) => found.push(Reflect.get(self, 'logic')));
    const { transition } = machine;
    const actor = run(machine, quicken, 'go', 'go', 'other');
    expect(found).toEqual([machine, machine]);
    expect(actor.logic).toBe(machine);
    expect(actor.getSnapshot().machine).toBe(machine);
    expect(machine.transition).toBe(transition);
  });

  test('runs the actions that a program has provided, or replaced', () => {
    const seen: string[] = [];
    const machine = chart(() => seen.push('first'));
    run(machine, quicken, 'go');
    run(machine.provide({ actions: { note: () => seen.push('provided') } }), quicken, 'go');
    machine.implementations.actions.note = () => seen.push('replaced');
    run(machine, quicken, 'go');
    expect(seen).toEqual(['first', 'provided', 'replaced']);
  });

  test.each([
    ...[{ type: 'go' }, { type: '*' }, { type: '' }, { type: 'toString' }, { type: 'xstate.stop' }],
    ...[{ type: 5 }, { type: null }, { type: Symbol('go') }, { type: Object('go') }, {}, undefined],
  ])('takes the event %o as XState does', (event) => {
    const [quick, slow] = [quicken, () => {}].map((prepare) => {
      const notes: unknown[] = [];
      const actor = run(
        chart(() => notes.push('note')),
        prepare,
      );
      actor.send(event as never);
      actor.send({ type: 'go' });
      const { status, value, error } = actor.getSnapshot();
      return { status, value, error: String(error), notes };
    });
    expect(quick).toEqual(slow);
  });
});
