/**
 * A process dies during an inline action, and another release runs the actions that were pending.
 */
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';
import { type Build, folderOf } from './member.ts';
import { describeStores } from './mixed-cluster.ts';
import { describeDeploys } from './release.ts';

/**
 * The reply to a plain actor is stored as a pending action too. Its function belongs to chartmesh,
 * so its source code depends on the release.
 */
const PROGRAM = `
  import { Cluster, reply } from 'chartmesh';
  import * as durable from 'chartmesh/durable';
  import pg from 'pg';
  import { createMachine, fromTransition, createActor } from 'xstate';
  const [options, port, mode, build] = process.argv.slice(1);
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
  const place = JSON.parse(options);
  const store = typeof place === 'string'
    ? durable.sqliteStore(place)
    : durable.postgresStore(new pg.Pool({ ...place, allowExitOnIdle: true }));
  await Cluster.start({ nodeName: 'shop', host: '127.0.0.1', port: Number(port) });
  const kind = { name: 'orders', machine, input: (key) => ({ key }) };
  // The releases before 0.2.0 take the store beside the name of the kind.
  const orders = build.startsWith('0.1.0')
    ? durable.entities(Cluster, { ...kind, store })
    : durable.entities(Cluster, durable.defineKind(kind), { store });
  const order = orders.get('o-1');
  const replyTo = Cluster.actors.expose(createActor(fromTransition(() => null, null)).start());
  if (mode === 'crash') order.send({ type: 'pay', replyTo });
  else {
    console.log(await order.ask({ type: 'look' }, { timeoutMs: 50_000 }));
    await Cluster.stop();
  }`;

describeDeploys('inline actions that a crash has left pending', '0.1.0-b', (from, to) => {
  describeStores((openCluster) => {
    test('run again, and the entity answers', async () => {
      const [place, port] = [JSON.stringify((await openCluster()).store), await freePort()];
      const run = async (build: Build, mode: string) => {
        const args = ['--input-type=module', '-e', PROGRAM, place, `${port}`, mode, build];
        const program = new Program(args, { cwd: folderOf(build) });
        onTestFinished(() => program.dispose());
        expect(await program.exit(), program.log).toBe(0);
        return program.stdout.trim().split('\n').sort();
      };
      expect(await run(from, 'crash')).toEqual(['charge']);
      expect(await run(to, 'continue')).toEqual(['charge', 'fits']);
    });
  });
});
