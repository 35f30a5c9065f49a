import { describe, expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { step } from '../../../src/machine.ts';
import { kindOf, linesOf } from './deploy.ts';
import { counterOf, counters, deployed, rowsOf, SECOND, upTo } from './migrate-all.fixtures.ts';

describe('migrateAll', () => {
  test('loses no event of a node that writes the same entities', async () => {
    const deploy = await counters(30);
    await deploy.serve(SECOND);
    const { sim } = deploy;
    sim.store.degrade({ latencyMs: { min: 1, max: 20 } });
    // Some events come before the read of the migration, some before its write, and some after.
    const adding = upTo(30).map(async (key, at) => {
      await new Promise<void>((resolve) => void sim.clock.setTimeout(resolve, at / 3));
      await deploy.tell('counters', key, ['add', 'add']);
    });
    const report = await deploy.migrate(SECOND);
    await sim.settle(Promise.all(adding));
    expect(report).toMatchObject({ ok: true, total: 30, outdated: 30 });
    expect(report.migrated).toBeGreaterThan(0);
    for (const key of upTo(30)) {
      expect((await deploy.state('counters', key)).context).toEqual({ count: 3 });
    }
    expect(await deploy.check(SECOND)).toMatchObject({ outdated: 0 });
  });

  test('may be aborted, and resumes when it is run again', async () => {
    const deploy = await counters(250);
    const before = await rowsOf(deploy);
    deploy.kill();
    const stop = new AbortController();
    const stopped = deploy.migrate(SECOND, { signal: stop.signal, onProgress: () => stop.abort() });
    await expect(stopped).rejects.toMatchObject({ reason: 'cancelled' });
    expect(await deploy.migrate(SECOND)).toMatchObject({ total: 250, outdated: 50, migrated: 50 });
    expect(await deploy.migrate(SECOND)).toMatchObject({ total: 250, outdated: 0, migrated: 0 });
    expect(await rowsOf(deploy)).toEqual(before.map((row) => ({ ...row, version: 2 })));
    // No migration is needed any more.
    await deploy.serve(kindOf('counters', counterOf('count'), {}));
    expect((await deploy.state('counters', 'k249')).context).toEqual({ count: 1 });
  });

  test('starts new delays and steps of sleeping entities, without a call to them', async () => {
    const deploy = await counters(2);
    const attempts: number[] = [];
    const audit = step(async ({ attempt }) => void attempts.push(attempt));
    const open = { after: { patience: 'late' }, invoke: { src: 'audit' } };
    const machine = counterOf('n', open, { delays: { patience: 20_000 }, actors: { audit } });
    const start = { delays: ['patience'], actors: ['audit'] };
    const kind = kindOf('counters', machine, { 1: { start } });
    await deploy.serve(kind);
    await deploy.migrate(kind);
    await deploy.sim.advance(19_900);
    expect(attempts).toEqual([1, 1]);
    expect(await rowsOf(deploy)).toMatchObject([{ state: 'open' }, { state: 'open' }]);
    await deploy.sim.advance(200);
    expect(await rowsOf(deploy)).toMatchObject([{ state: 'late' }, { state: 'late' }]);
  });
});

describe('migrations', () => {
  test('upgrade through several versions, and downgrade', async () => {
    const inputs: unknown[] = [];
    const machineOf = (state: string, src: string) =>
      createMachine(
        { initial: state, on: { look: {} }, states: { [state]: { invoke: { src, input: 1 } } } },
        { actors: { [src]: fromPromise(({ input }) => new Promise(() => inputs.push(input))) } },
      );
    const deploy = deployed();
    await deploy.serve(kindOf('jobs', machineOf('a', 'x')));
    await deploy.sim.settle(deploy.tell('jobs', 'j', ['look']));
    const up = {
      1: { states: { a: 'b' }, actors: { x: 'y' }, inputs: { y: (n: number) => n + 10 } },
      2: { states: { b: 'c' }, actors: { y: 'z' }, inputs: { z: (n: number) => n * 2 } },
    };
    await deploy.serve(kindOf('jobs', machineOf('c', 'z'), up, 3));
    expect(linesOf(await deploy.check(kindOf('jobs', machineOf('b', 'y'), {}, 2)))).toEqual([
      'no_migration 3: j',
    ]);
    const down = { 3: { states: { c: 'b' }, actors: { z: 'y' } } };
    await deploy.serve(kindOf('jobs', machineOf('b', 'y'), down, 2));
    expect(inputs).toEqual([1, 22, 22]);
    expect(await deploy.state('jobs', 'j')).toMatchObject({ value: 'b' });
  });
});
