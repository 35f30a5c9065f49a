import { onTestFinished } from 'vitest';
import { type AnyStateMachine, createMachine, fromPromise } from 'xstate';
import type { Migrations } from '../../../src/durable/index.ts';
import { Deploy, kindOf, linesOf } from './deploy.ts';

/** Builds a machine. With `isFirst`, as before the deploy, only the actor `quick` ever finishes. */
export function machineOf(config: object, isFirst = false): AnyStateMachine {
  const mail = fromPromise(async ({ input }) => (isFirst ? new Promise(() => {}) : input));
  const actors = { mail, quick: fromPromise(async () => {}), deaf: createMachine({}) };
  const whole: object = { id: 'm', context: { log: [] }, on: { look: {} }, ...config };
  return createMachine(whole, { actors });
}

/** Sends the events to an entity, and then loads it with the second machine. */
export async function changed(
  before: object,
  after: object,
  events: string[] = [],
  migrate?: Migrations,
) {
  const deploy = new Deploy();
  onTestFinished(() => deploy.sim.dispose());
  const isWayDown = migrate?.[2] !== undefined;
  await deploy.serve(kindOf('k', machineOf(before, true), undefined, isWayDown ? 2 : 1));
  await deploy.sim.settle(deploy.tell('k', 'a', ['look', ...events]));
  await deploy.sim.advance(500);
  const kind = kindOf('k', machineOf(after), migrate, migrate && !isWayDown ? 2 : 1);
  deploy.kill();
  const says = linesOf(await deploy.check(kind));
  await deploy.serve(kind);
  const halts = await deploy.sim.settle(deploy.isUnreadable('k', 'a'));
  const state = async (...types: string[]) => {
    await deploy.sim.settle(deploy.tell('k', 'a', types));
    await deploy.sim.advance(100);
    return deploy.state('k', 'a');
  };
  return { says, halts, told: deploy.told, state };
}

export const inState = (s: object) => ({ initial: 's', states: { s, z: {} } });
