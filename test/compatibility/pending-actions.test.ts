/**
 * A process dies during an inline action, and another release runs the actions that were pending.
 */
import { expect, onTestFinished, test } from 'vitest';
import { type Release, releaseFolder } from '../../harness/release.mjs';
import { ROOT } from '../package/packed.ts';
import { freePort } from '../support/free-port.ts';
import { describePostgres, PostgresServer } from '../support/postgres-server.ts';
import { Program } from '../support/program.ts';
import { describeReleases } from './release.ts';

/**
 * The reply to a plain actor is stored as a pending action too. Its function belongs to chartmesh,
 * so its source code depends on the release.
 */
const PROGRAM = `
  import { Cluster, reply } from 'chartmesh';
  import { entities, postgresStore } from 'chartmesh/durable';
  import pg from 'pg';
  import { createMachine, fromTransition, createActor } from 'xstate';
  const [options, port, mode] = process.argv.slice(1);
  const charge = () => {
    console.log('charge');
    if (mode === 'crash') process.exit();
  };
  const machine = createMachine({
    on: {
      pay: { actions: [() => charge(), reply(() => ({ type: 'paid' }))] },
      look: { actions: reply(() => 'fits') },
    },
  });
  const store = postgresStore(new pg.Pool({ ...JSON.parse(options), allowExitOnIdle: true }));
  await Cluster.start({ nodeName: 'shop', host: '127.0.0.1', port: Number(port) });
  const order = entities(Cluster, { name: 'orders', machine, store }).get('o-1');
  const replyTo = Cluster.actors.expose(createActor(fromTransition(() => null, null)).start());
  if (mode === 'crash') order.send({ type: 'pay', replyTo });
  else {
    console.log(await order.ask({ type: 'look' }, { timeoutMs: 50_000 }));
    await Cluster.stop();
  }`;

async function expectToContinue(before: string, after: string): Promise<void> {
  const server = await PostgresServer.start();
  onTestFinished(() => server.stop());
  const [options, port] = [JSON.stringify(server.options), await freePort()];
  const run = async (cwd: string, mode: string) => {
    const args = ['--input-type=module', '-e', PROGRAM, options, `${port}`, mode];
    const program = new Program(args, { cwd });
    onTestFinished(() => program.dispose());
    expect(await program.exit(), program.log).toBe(0);
    return program.stdout.trim().split('\n').sort();
  };
  expect(await run(before, 'crash')).toEqual(['charge']);
  expect(await run(after, 'continue')).toEqual(['charge', 'fits']);
}

describePostgres('pending inline actions', () => {
  describeReleases('in a deploy between today’s build and release', testDeploys, {
    since: '0.1.0-b',
  });
});

function testDeploys(release: Release): void {
  test('that a crash of the release has left behind run on today’s build', () =>
    expectToContinue(releaseFolder(release), ROOT));
  if (release === '0.1.0-b') return;
  test('that a crash of today’s build has left behind run on the release', () =>
    expectToContinue(ROOT, releaseFolder(release)));
}
