/** What the log, `doctor` and the console say about a process that keeps being lost. */
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../harness/free-port.mjs';
import type { Overview } from '../../../src/console/protocol/views.ts';
import { createGuest } from '../../../src/index.ts';
import { consoleOf } from '../../console/client.ts';
import { callProgram } from '../../support/call-program.ts';
import { ChildNode } from '../../support/child-node.ts';
import { LocalNode } from '../../support/local-node.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { Middleman } from '../../support/middleman.ts';

const QUICK = { reconnectBaseDelayMs: 50, reconnectMaxDelayMs: 200, flapDamping: false };
const WAIT_MS = 20_000;

const flapLines = ({ journal }: ChildNode) => journal.print().match(/\[NODE_FLAPPING].*/g) ?? [];

async function toolsOn(seed: string) {
  const doctor = await callProgram(['doctor', '--strict', '--seed', seed]);
  const guest = await createGuest({ seeds: seed });
  onTestFinished(() => guest.stop());
  const { problems } = await consoleOf(guest).view<Overview>('overview');
  return { doctor, problems };
}

/** Waits until the observers have lost the peer through `lose`, and found it after `restore`. */
async function outage(
  observers: readonly ChildNode[],
  peer: string,
  lose: () => unknown,
  restore: () => unknown = () => {},
) {
  const marked = observers.map(({ journal }) => ({ journal, mark: journal.mark }));
  await lose();
  for (const { journal, mark } of marked) await journal.waitForDown(peer, WAIT_MS, mark);
  await restore();
  for (const { journal, mark } of marked) await journal.waitForUp(peer, WAIT_MS, mark);
}

async function expectReports(a: ChildNode, peer: string, cause: string, advice: string) {
  const losses = (count: number) =>
    `was lost ${count} times in [^,]+, most recently because ${cause}`;
  const { doctor, problems } = await toolsOn(a.id);
  expect(flapLines(a)).toEqual([
    expect.stringMatching(`${peer} is flapping: it ${losses(3)}. ${advice}`),
  ]);
  expect(doctor.stdout).toMatch(
    new RegExp(`^${peer} is flapping: it ${losses(4)}\n  reported by .*\n  ${advice}`, 'm'),
  );
  expect(doctor.stdout).toMatch(/^only warnings/m);
  expect(doctor.code).toBe(0);
  expect(problems).toContainEqual(
    expect.objectContaining({
      title: expect.stringMatching(`^b is flapping: it ${losses(4)}`),
      detail: expect.stringContaining(advice),
    }),
  );
  return doctor.stdout.match(/\S+(?= is flapping)/g);
}

test('a peer that keeps freezing is named, and the healthy peers that it has lost are not', async () => {
  const config = { ...QUICK, heartbeatIntervalMs: 500, heartbeatMissThreshold: 4 };
  const a = await ChildNode.start({ nodeName: 'a', ...config });
  const b = await ChildNode.start({ nodeName: 'b', seeds: [a.id], ...config });
  const c = await ChildNode.start({ nodeName: 'c', seeds: [a.id], ...config });
  await waitForMesh([a, b, c], WAIT_MS);
  for (let round = 0; round < 4; round += 1) {
    await outage(
      [a, c],
      b.id,
      () => b.freeze(),
      () => b.thaw(),
    );
  }
  const cause = 'it sent nothing for the heartbeat timeout';
  expect(await expectReports(a, b.id, cause, 'Check whether its process is paused')).toEqual([
    b.id,
  ]);
}, 120_000);

test('a peer that keeps crashing is named, with its restarts', async () => {
  const a = await ChildNode.start({ nodeName: 'a', ...QUICK });
  const config = { nodeName: 'b', seeds: [a.id], ...QUICK };
  let b = await ChildNode.start(config);
  await waitForMesh([a, b], WAIT_MS);
  const restart = async () => {
    await b.waitForExit();
    b = await ChildNode.start({ ...config, port: b.port });
  };
  for (let round = 0; round < 4; round += 1) await outage([a], b.id, () => b.kill(), restart);
  const cause = 'its connection closed. Its process has restarted between the losses';
  await expectReports(a, b.id, cause, 'Check its log and its supervisor');
}, 120_000);

test('a peer whose connection keeps being cut is named', async () => {
  const proxies: Middleman[] = [];
  const behindProxy = async (nodeName: string, seeds: string[]) => {
    const [proxy, port] = [await Middleman.listen(), await freePort()];
    onTestFinished(() => proxy.close());
    proxy.forwardTo(port);
    proxies.push(proxy);
    return ChildNode.start({ nodeName, seeds, port, advertisePort: proxy.port, ...QUICK });
  };
  const a = await behindProxy('a', []);
  const b = await behindProxy('b', [a.id]);
  await waitForMesh([a, b], WAIT_MS);
  const cut = () => proxies.map((proxy) => proxy.closeConnections());
  for (let round = 0; round < 4; round += 1) await outage([a], b.id, cut);
  await expectReports(a, b.id, 'its connection closed', 'Check the network and any proxy');
}, 120_000);

test('three rolling deploys of five nodes cause no report', async () => {
  const first = await ChildNode.start({ nodeName: 'watcher', ...QUICK });
  const start = (nodeName: string, port = 0) =>
    ChildNode.start({ nodeName, port, seeds: [first.id], ...QUICK });
  const nodes = await Promise.all([0, 1, 2, 3, 4].map((index) => start(`n${index}`)));
  await waitForMesh([first, ...nodes], WAIT_MS);
  for (let deploy = 0; deploy < 3; deploy += 1) {
    for (const [index, node] of nodes.entries()) {
      const replace = async () => {
        await node.waitForExit();
        nodes[index] = await start(`n${index}`, node.port);
      };
      const others = [first, ...nodes].filter((each) => each !== node);
      await outage(others, node.id, () => node.stop(), replace);
    }
  }
  const { doctor, problems } = await toolsOn(first.id);
  expect(doctor.stdout).toMatch(/^no problem found/);
  expect(problems).toEqual([]);
  expect(flapLines(first)).toEqual([]);
}, 120_000);

test('a `logger` gets the report once, in the line of the third loss', async () => {
  const lines: string[] = [];
  const log = (_: object, text: string) => void lines.push(text);
  const logger = { debug: log, info: log, warn: log, error: log };
  const a = await LocalNode.start({ nodeName: 'a', logger, ...QUICK });
  const downs = () => lines.filter((line) => line.includes('node down'));
  const port = await freePort();
  for (let round = 1; round <= 4; round += 1) {
    const b = await ChildNode.start({ nodeName: 'b', port, seeds: [a.id] });
    await expect.poll(() => a.cluster.getConnectedNodeCount()).toBe(1);
    b.kill();
    await b.waitForExit();
    await expect.poll(downs).toHaveLength(round);
  }
  expect(downs().map((line) => line.includes('is flapping'))).toEqual([false, false, true, false]);
}, 120_000);
