import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { AnyActor } from 'xstate';
import { probe, type XState } from '../../src/xstate/probe.ts';
import { versions } from './versions.ts';

/** An XState whose root actors differ in a private part. */
function withActors(xstate: XState, change: (actor: AnyActor) => unknown): XState {
  const createActor: XState['createActor'] = (...args) => {
    const actor = xstate.createActor(...args);
    change(actor);
    return actor;
  };
  return { ...xstate, createActor };
}

/** An XState whose machines differ in a private part. */
function withMachines(xstate: XState, change: (machine: object) => unknown): XState {
  const createMachine: XState['createMachine'] = (...args) => {
    const machine = xstate.createMachine(...args);
    change(machine);
    return machine;
  };
  return { ...xstate, createMachine };
}

describe.each(versions)('the %s supported version of XState', (_, xstate) => {
  test('passes the compatibility probe, which sets no timer and prints nothing', () => {
    const spies = [
      vi.spyOn(globalThis, 'setTimeout'),
      vi.spyOn(console, 'warn'),
      vi.spyOn(console, 'log'),
    ];
    onTestFinished(() => void vi.restoreAllMocks());
    expect(probe(xstate)).toBe(null);
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0]);
  });

  test.each<readonly [string, XState]>([
    [
      'the fields of machines',
      withMachines(xstate, (machine) => Reflect.deleteProperty(machine, 'implementations')),
    ],
    [
      'the marks of promises, observables and callbacks',
      { ...xstate, fromPromise: () => xstate.fromCallback(() => {}) as never },
    ],
    ['the hooks for actions', { ...xstate, emit: () => xstate.assign({}) as never }],
    ['the parameters of built-in actions', { ...xstate, raise: () => xstate.cancel('x') as never }],
    [
      'the reports of steps and of new actors',
      withActors(xstate, ({ system }) =>
        Object.defineProperty(system, '_sendInspectionEvent', { value: () => {}, writable: false }),
      ),
    ],
    [
      'events between actors',
      withActors(xstate, (actor) => Object.assign(actor, { stop: () => actor })),
    ],
    [
      'the listeners and delays of an actor that ends',
      withActors(xstate, ({ system }) => Object.freeze(system.scheduler)),
    ],
    [
      'stored snapshots',
      withActors(xstate, (actor) => {
        const persist = actor.getPersistedSnapshot.bind(actor);
        actor.getPersistedSnapshot = () => ({ ...persist(), added: 1 });
      }),
    ],
  ])('fails the compatibility probe if it is altered so that %s differ', (part, changed) => {
    expect(probe(changed)).toMatchObject({
      code: 'UNSUPPORTED_XSTATE',
      message: `This version of XState is not supported: ${part} work differently`,
    });
  });
});
