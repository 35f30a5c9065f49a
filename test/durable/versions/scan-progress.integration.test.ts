import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { check, migrateAll } from '../../../src/durable/index.ts';
import { Deploy, kindOf } from './deploy.ts';

const doorOf = (state: string) =>
  createMachine({ initial: state, states: { [state]: { on: { knock: {} } } } });

test('`check` and `migrateAll` report progress after each page', async () => {
  const deploy = new Deploy();
  const { sim } = deploy;
  onTestFinished(() => sim.dispose());
  await deploy.serve(kindOf('doors', doorOf('shut')));
  const keys = Array.from({ length: 201 }, (_, at) => `k${at}`);
  await sim.settle(Promise.all(keys.map((key) => deploy.tell('doors', key, ['knock']))));
  await sim.advance(2_000);
  deploy.kill();

  const second = kindOf('doors', doorOf('closed'), { 1: { states: { shut: 'closed' } } });
  const progressOf = async (scan: typeof check) => {
    const told: unknown[] = [];
    const scanning = scan(second, { store: sim.store, onProgress: (each) => told.push(each) });
    await sim.settle(scanning, { withinMs: 60_000 });
    return told;
  };
  expect(await progressOf(check)).toEqual([
    { total: 200, outdated: 200, migrated: 0 },
    { total: 201, outdated: 201, migrated: 0 },
  ]);
  expect(await progressOf(migrateAll)).toEqual([
    { total: 200, outdated: 200, migrated: 200 },
    { total: 201, outdated: 201, migrated: 201 },
  ]);
});
