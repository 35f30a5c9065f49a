/** An actor that never reads, in a process with a heap of 256 MB that runs both nodes. */
import { expect, test } from 'vitest';
import { run } from '../../../harness/child-process.mjs';

const PROGRAM = `
import { setTimeout as sleep } from 'node:timers/promises';
import { createCluster } from 'chartmesh';
import { freePort } from './harness/free-port.mjs';

const [worker, sender] = [createCluster(), createCluster()];
await worker.start({ nodeName: 'worker', host: '127.0.0.1', port: await freePort() });
const on = worker.getLocalNodeId();
await sender.start({ nodeName: 'sender', host: '127.0.0.1', port: await freePort(), seeds: [on] });
const hang = () => new Promise(() => {});
const server = { init: () => 0, handleCall: hang, handleCast: hang };
worker.actors.behaviors.register('stuck', process.argv[1] === 'server' ? server : hang);
worker.actors.behaviors.register('echo', (text) => text);
const [stuck, echo] = await Promise.all(['stuck', 'echo'].map((name) => sender.actors.spawn(name, { on })));
const message = eval(process.argv[2]);
let reason;
for (let round = 0; round < 2_000 && reason !== 'mailbox'; round += 1) {
  try {
    for (let count = 0; count < 10_000_000; count += 1) stuck.send(message);
  } catch (error) {
    reason = error.reason;
  }
  await sleep(20);
}
await sleep(1_000);
console.log(reason, await echo.ask('answers', { timeoutMs: 60_000 }));
process.exit();
`;

test.each([
  ['server', '({ id: 1 })'],
  ['function', 'Array.from({ length: 100 }, (_, id) => ({ id }))'],
  ['server', "'x'.repeat(500_000)"],
])(
  'a stuck %s that is flooded with %s makes `send` throw, and its node stays up',
  { timeout: 120_000 },
  async (kind, message) => {
    const flags = ['--max-old-space-size=256', '--input-type=module', '--eval', PROGRAM];
    const { stdout } = await run(process.execPath, [...flags, kind, message]);
    expect(stdout).toBe('mailbox answers\n');
  },
);
