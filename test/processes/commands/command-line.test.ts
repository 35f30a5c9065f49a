/** The program `chartmesh` against real processes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { run as runProgram } from '../../../harness/child-process.mjs';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { entities } from '../../../src/durable/index.ts';
import { createGuest } from '../../../src/index.ts';
import { MAX_ROWS } from '../../../src/inventory/instances.ts';
import { callProgram } from '../../support/call-program.ts';
import { CertificateAuthority } from '../../support/certificate-authority.ts';
import { ChildNode } from '../../support/child-node.ts';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';
import { ShopProcesses } from './shop-processes.ts';

const path = (name: string) => fileURLToPath(new URL(`../../../${name}`, import.meta.url));
const PROGRAM = path('dist/cli/main.js');
const clusterSecret = 'a secret of more than sixteen bytes';

describe('the command line, with a cluster of three processes:', () => {
  let shop: ShopProcesses;
  const env = () => shop.env;

  beforeAll(async () => {
    shop = await ShopProcesses.start();
  });
  afterAll(() => shop.stop());

  /** Normalizes addresses, durations and spaces, for comparison with the manual. */
  const asOnThePage = (text: string) =>
    shop.ports
      .reduce((all, port, at) => all.replaceAll(`127.0.0.1:${port}`, `10.0.0.${at + 1}:4369`), text)
      .replace(/\b\d+ (?:s|min|h)\b/g, 'a while')
      .replace(/ +/g, ' ');

  test('the shell session in docs/production/commands.md matches the real output', async () => {
    const [, exported = '', ...calls] = blockOf('docs/production/commands.md', '$ export').split(
      /^\$ /m,
    );
    const settings = exported.replace('10.0.0.1:4369', env().CHARTMESH_SEEDS);
    const cwd = mkdtempSync(join(tmpdir(), 'chartmesh-session-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, 'secret'), `${env().CHARTMESH_SECRET}\n`);
    expect(calls.length).toBeGreaterThan(6);
    const connected = async () =>
      (await callProgram(['members'], env())).stdout.match(/ connected /g);
    await expect.poll(connected).toHaveLength(3);
    for (const shown of calls) {
      const [line = ''] = shown.split('\n');
      const command = line.replace('npx chartmesh', `'${process.execPath}' '${PROGRAM}'`);
      const { stdout, stderr } = await runProgram('/bin/sh', ['-c', settings + command], {
        cwd,
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      expect(asOnThePage(`${line}\n${stdout}${stderr}`)).toBe(asOnThePage(shown));
    }
  });

  test('`watch` prints each change, until its stdout is closed', async () => {
    const pay = (cents: number) =>
      callProgram(['ask', 'orders/o-18', JSON.stringify({ type: 'pay', cents })], env());
    expect(await pay(5)).toEqual({ code: 0, stdout: '5\n', stderr: '' });
    const watch = new Program([PROGRAM, 'watch', 'orders/o-18', '--json'], {
      env: { ...process.env, ...env() },
    });
    onTestFinished(() => watch.dispose());
    await watch.until(/"cents":5/);
    await pay(7);
    await watch.until(/"cents":12/);
    expect(watch.stdout.split('\n')).toEqual([
      '{"status":"active","value":"open","context":{"cents":5},"revision":1}',
      '{"status":"active","value":"open","context":{"cents":12},"revision":2}',
      '',
    ]);
    watch.child.stdout?.destroy();
    await pay(1);
    expect(await watch.exit()).toBe(0);
  });

  test('an event for an actor has arrived when `send` ends', async () => {
    expect(await callProgram(['send', 'shelf', '{"type":"pears","count":2}'], env())).toEqual({
      ...{ code: 0, stdout: '', stderr: '' },
    });
    expect((await callProgram(['snapshot', 'shelf', '--json'], env())).stdout).toBe(
      '{"apples":3,"pears":2}\n',
    );
    const { stdout } = await callProgram(['ls', 'names', '--json'], env());
    const named = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(named.find(({ name }) => name === 'shelf')).toEqual({
      ...{ name: 'shelf', actor: expect.stringMatching(/^stock@127\.0\.0\.1:\d+\/\w{8}\/1$/) },
    });
  });

  const lines = (text: string) => text.trimEnd().split('\n');
  const facts = (text: string) => lines(text).map((line) => JSON.parse(line));

  test('`ls entities` lists more entities than fit in one page, and filters by `--state` and `--older`', async () => {
    const guest = await createGuest({ seeds: env().CHARTMESH_SEEDS, clusterSecret });
    onTestFinished(() => guest.stop());
    const orders = entities(guest, { name: 'orders' });
    const keys = Array.from({ length: MAX_ROWS + 5 }, (_, at) => `p-${1_000 + at}`);
    await Promise.all(keys.map((key) => orders.get(key).ask({ type: 'pay', cents: 1 })));

    const all = await callProgram(['ls', 'entities', 'orders', '--json', '--state', 'open'], env());
    const listed = facts(all.stdout).filter(({ id }) => id.startsWith('orders/p-'));
    expect(listed.map(({ id }) => id).sort()).toEqual(keys.map((key) => `orders/${key}`));
    expect(listed[0]).toEqual({
      ...{ id: expect.any(String), name: '', state: 'open', since: expect.any(Number) },
      ...{ due: null, halted: null, node: expect.stringMatching(/^web@/) },
    });
    expect(await callProgram(['ls', 'entities', '--older', '2d'], env())).toEqual({
      ...{ code: 0, stdout: 'entity  state  for  due  node  halted\n', stderr: '' },
    });
  });

  test('`ls` counts machines, and lists actors and shards', async () => {
    const rows = facts((await callProgram(['ls', '--json'], env())).stdout);
    const robots = { machine: 'actor:robot', state: 'robot.idle', count: 3, stuck: 0 };
    expect(rows).toContainEqual({ ...robots, oldest: expect.any(Number) });
    expect(rows).toContainEqual(
      expect.objectContaining({ machine: 'node:cluster', state: 'cluster.running' }),
    );
    await callProgram(['send', 'robbi', 'fetch'], env());
    const busy = ['ls', 'actors', 'robot', '--state', 'busy'];
    const { stdout } = await callProgram(busy, env());
    expect(asOnThePage(stdout)).toMatch(
      /^actor state for due node halted\nrobot\/\d+ robbi busy a while in a while stock@10.0.0.2:4369\n$/,
    );
    expect(facts((await callProgram(['ls', 'shards', '--json'], env())).stdout)).toEqual([
      { kind: 'orders', node: expect.stringMatching(/^web@/), shards: 256 },
    ]);
  });

  test('`show` describes an actor and a node, and prints no control characters', async () => {
    await callProgram(['send', 'robbi', 'fetch'], env());
    const { stdout } = await callProgram(['show', 'robbi'], env());
    expect(stdout).not.toMatch(/[^\P{Cc}\n]/u);
    expect(asOnThePage(stdout)).toMatch(/^robbi busy for a while, on stock@10.0.0.2:4369\n/);
    expect(lines(asOnThePage(stdout)).slice(1, 4)).toEqual([
      'planned: after a while, in a while',
      'waits for: done',
      "context: { owner: 'Ada', phone: '[hidden]', note: '\\x1B[2J' }",
    ]);
    const [view] = facts((await callProgram(['show', 'robbi', '--json'], env())).stdout);
    expect(view).toMatchObject({ machine: 'actor:robot', state: 'busy', status: 'active' });
    const stock = lines((await callProgram(['show', 'stock'], env())).stdout);
    expect(stock[0]).toMatch(/^stock@\S+ {2}connected {2}up for [\d.]+ \w+, 4 actors$/);
    expect(stock).toContain('node:cluster: 1 cluster.running');
  });

  describe('with `--json`', () => {
    const json = (...args: readonly string[]) => callProgram([...args, '--json'], env());
    const nothing = { code: 0, stdout: '', stderr: '' };

    test('`send` prints nothing, and `ask` its answer', async () => {
      expect(await json('send', 'shelf', '{"type":"box","count":{"kg":2}}')).toEqual(nothing);
      expect(await json('ask', 'shelf', 'box')).toEqual({ ...nothing, stdout: '{"kg":2}\n' });
    });

    test('`console` prints its address', async () => {
      const page = new Program([PROGRAM, 'console', '--json', '--port', '0', '--no-open'], {
        env: { ...process.env, ...env() },
      });
      onTestFinished(() => page.dispose());
      await page.until(/\n/);
      expect(page.stdout).toMatch(/^{"address":"http:\/\/127\.0\.0\.1:\d+\/\?token=[\w-]{32}"}\n$/);
    });

    test('`retry` prints the outcome', async () => {
      await json('send', 'orders/o-20', 'ship');
      const halted = async () => (await json('ls', 'entities', '--halted')).stdout;
      await expect.poll(halted).toContain('"id":"orders/o-20"');
      const outcome = '{"entity":"orders/o-20","outcome":"wentOn"}\n';
      expect(await json('retry', 'orders/o-20')).toEqual({ ...nothing, stdout: outcome });
      const { stdout } = await json('snapshot', 'orders/o-20');
      expect(JSON.parse(stdout)).toMatchObject({ status: 'done', value: 'sent' });
    });
  });

  test.each([
    [['snapshot', 'apples'], 'no actor has the name apples'],
    [['snapshot', 'orders/unknown'], 'orders/unknown has no state'],
    [['show', 'orders/unknown'], 'orders/unknown was not found'],
    [['ls', 'entities', 'parcels'], 'no entity is of the kind parcels\nThe nodes have orders.\n'],
    [
      ['ask', 'orders/o-19', 'fly'],
      'the machine has no transition for the event in its current state',
    ],
    [['ask', 'parcels/p-1', 'go'], 'entities of the kind parcels\nThey serve orders.\n'],
  ])('the command %j exits with code 1 and prints the reason', async (args, reason) => {
    const { code, stdout, stderr } = await callProgram(args, env());
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
    expect(stderr).toContain(reason);
  });

  // This test must come last, because it removes a node from the shared cluster.
  test('`drain --json` names the node that has left', async () => {
    const { code, stdout } = await callProgram(['drain', 'stock', '--json'], env());
    const left = { node: shop.ids[1], hasLeft: true };
    expect({ code, facts: facts(stdout) }).toEqual({ code: 0, facts: [left] });
  });
});

test('a command that cannot connect to any node exits with code 3 and suggests a remedy', async () => {
  const node = await ChildNode.start({ nodeName: 'one', clusterSecret });
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-secret-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'secret'), `${clusterSecret}\n`);
  const args = ['members', '--seed', node.id];
  const right = [...args, '--secret-file', join(folder, 'secret')];

  expect(await callProgram(right)).toMatchObject({ code: 0, stderr: '' });
  expect(await callProgram(args)).toMatchObject({
    ...{ code: 3, stdout: '', stderr: expect.stringContaining('or pass --secret-file.\n') },
  });
  const another = await callProgram([...right, '--cluster-name', 'x', '--json']);
  expect(JSON.parse(another.stderr)).toMatchObject({
    ...{ code: 'CONNECT_FAILED', reason: 'cluster_name' },
    hint: 'Pass the clusterName of the nodes with --cluster-name.',
  });
  node.kill();
  await node.exited;
  expect(await callProgram(right)).toMatchObject({
    ...{ code: 3, stderr: expect.stringContaining('Nothing listens at the address') },
  });
});

test("a guest's certificates can be given as files", async () => {
  const authority = new CertificateAuthority();
  const tls = authority.issue('one', 'IP:127.0.0.1');
  const node = await ChildNode.start({ nodeName: 'one', tls });
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-files-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { key, cert, ca } = authority.issue('guest', 'URI:chartmesh://default/guest');
  const files = Object.entries({ key, cert, ca }).flatMap(([name, pem]) => {
    writeFileSync(join(folder, name), String(pem));
    return [`--${name}`, join(folder, name)];
  });
  const { code, stdout } = await callProgram(['members', '--json', '--seed', node.id, ...files]);
  expect({ code, ...JSON.parse(stdout) }).toMatchObject({ code: 0, id: node.id });
});

test('a command whose stdout has been closed still exits with its normal exit code', async () => {
  const doctor = new Program([PROGRAM, 'doctor', '--seed', `127.0.0.1:${await freePort()}`]);
  onTestFinished(() => doctor.dispose());
  doctor.child.stdout?.destroy();
  expect(await doctor.exit()).toBe(3);
});
