/** docs/entities/changing-a-machine.md: its deploy and its rollback work on a stored order. */
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { Program } from '../../support/program.ts';
import { runFiles } from '../pages/run-program.ts';
import { folderWith, replaced } from './load-source.ts';

const CLI = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));

const steps = {
  kinds: blockOf('docs/entities/changing-a-machine.md', '// kinds.ts'),
  check: blockOf('docs/entities/changing-a-machine.md', 'npx chartmesh check'),
  report: blockOf('docs/entities/changing-a-machine.md', 'remedy:'),
  migrate: blockOf('docs/entities/changing-a-machine.md', 'npx chartmesh migrate'),
  rollback: blockOf('docs/entities/changing-a-machine.md', '// rollback.ts'),
};

const SERVER = `
  import { Cluster } from 'chartmesh';
  import { entities, sqliteStore } from 'chartmesh/durable';
  import { orderKind } from './kinds.ts';
  await Cluster.start({ store: sqliteStore(process.argv[2]) });
  const orders = entities(Cluster, orderKind);
  for (const key of ['o-1', 'o-2', 'o-3']) await orders.create(key, { cents: 420 });
  const { value, context } = await orders.get('o-1').snapshot();
  console.log(value, context);
  await Cluster.stop();`;

describe('a renamed state', () => {
  test('is reported by `check` if its migration is missing, is migrated by `migrate`, and survives a rollback', {
    timeout: 120_000,
  }, async () => {
    const store = `${folderWith({})}/shop.db`;
    const serve = async (kinds: string) => {
      const server = runFiles({ 'kinds.ts': kinds, 'main.ts': SERVER }, 'main.ts', {
        args: [store],
      });
      expect(await server.exit(), server.log).toBe(0);
      return server.stdout;
    };
    const run = async (line: string, kinds: string, exitCode: number) => {
      const [, , ...args] = line.trim().replace('"$DATABASE_URL"', store).split(' ');
      const command = new Program([CLI, ...args], { cwd: folderWith({ 'kinds.ts': kinds }) });
      onTestFinished(() => command.dispose());
      expect(await command.exit(), command.log).toBe(exitCode);
      return command.stdout;
    };

    expect(await serve(steps.rollback)).toBe('open { cents: 420 }\n');
    const forgotten = replaced(steps.kinds, "states: { open: 'unpaid' },", '');
    expect(await run(steps.check, forgotten, 1)).toBe(steps.report);
    await run(steps.check, steps.kinds, 0);
    expect(await run(steps.migrate, steps.kinds, 0)).toContain('3 migrated');
    expect(await serve(steps.kinds)).toBe("unpaid { cents: 420, currency: 'EUR' }\n");
    expect(await serve(steps.rollback)).toBe("open { cents: 420, currency: 'EUR' }\n");
  });
});

test('after the shape of the data changes, the step gets the new shape from a stored input, a stored event and a new creation', async () => {
  const page = blockOf('docs/entities/changing-a-machine.md', '// posts.ts');
  const old = page
    .replace(/^const upgraded = [^;]*;/m, 'const upgraded = ({ parts }) => ({ parts });')
    .replace('console.log(input.parts[0]?.text)', 'new Promise(() => {})')
    .replace(/ {2}version: 2,\n.*\n/, '');
  const main = `
    import { entities } from 'chartmesh/durable';
    import { createSimulation } from 'chartmesh/testing';
    import { postKind as old } from './old.ts';
    import { postKind } from './posts.ts';
    let [kind, posts] = [old];
    const onStart = ({ cluster }) => void (posts = entities(cluster, kind));
    const sim = createSimulation({ nodes: 1, onStart });
    sim.start();
    await sim.advance(5_000);
    await sim.settle(posts.create('p-1', { parts: ['input'] }));
    await sim.settle(posts.get('p-1').post({ type: 'edit', parts: ['event'] }));
    await sim.advance(1_000);
    kind = postKind;
    sim.kill('n1');
    sim.start('n1');
    await sim.advance(30_000);
    await sim.settle(posts.create('p-2', { parts: ['creation'] }));
    await sim.advance(1_000);
    await sim.dispose();`;
  const program = runFiles({ 'old.ts': old, 'posts.ts': page, 'main.ts': main }, 'main.ts');
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toBe('input\nevent\ncreation\n');
});

test('a stored card gets the limit from `ifMissing`, and a new card gets the initial one', async () => {
  const page = blockOf('docs/entities/changing-a-machine.md', '// card.ts');
  const old = replaced(page, ', limitCents: 5_000', '').replace(/^ {2}meta: .*\n/m, '');
  const main = `
    import { defineKind, entities } from 'chartmesh/durable';
    import { createSimulation } from 'chartmesh/testing';
    import { machine as old } from './old.ts';
    import { machine as next } from './card.ts';
    let [machine, cards] = [old];
    const onStart = ({ cluster }) => void (cards = entities(cluster, defineKind({ name: 'cards', machine })));
    const sim = createSimulation({ nodes: 1, onStart });
    sim.start();
    await sim.settle(cards.create('stored'));
    machine = next;
    sim.kill('n1');
    sim.start('n1');
    await sim.advance(30_000);
    await sim.settle(cards.create('new'));
    for (const { key, context } of await sim.settle(cards.list())) console.log(key, context.limitCents);
    await sim.dispose();`;
  const program = runFiles({ 'old.ts': old, 'card.ts': page, 'main.ts': main }, 'main.ts');
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stdout).toBe('new 5000\nstored 20000\n');
});
