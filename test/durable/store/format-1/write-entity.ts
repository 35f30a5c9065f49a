/**
 * `npm run stored:sample` writes `entity.json`, the record of an entity with everything that a
 * record can hold. Only the first release of a format may write its sample, and later releases must
 * read it. CONTRIBUTING.md names the commit.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { shardOf } from '../../../../src/durable/entity/shard-of.ts';
import { entities, memoryStore } from '../../../../src/durable/index.ts';
import { systemClock } from '../../../../src/system/clock.ts';
import { createTestCluster } from '../../../../src/testing/index.ts';
import { orderMachine } from './order.ts';

const SAMPLE = new URL('entity.json', import.meta.url);
const GUIDE = new URL('../../../../CONTRIBUTING.md', import.meta.url);

const cluster = createTestCluster({ warn: () => {} });
await cluster.start({ nodeName: 'writer', host: '127.0.0.1', port: 0 });
const store = memoryStore();
let tellKey = (_key: string | undefined) => {};
const asked = new Promise<string | undefined>((resolve) => {
  tellKey = resolve;
});
const machine = orderMachine((key) => {
  tellKey(key);
  return new Promise(() => {});
});
const orders = entities(cluster, { name: 'orders', machine, store });
const order = orders.get('o-17');
await order.ask({ type: 'place', friend: orders.get('o-18') });
const invocation = await asked;
// The machine answers later. This process ends before that.
order.ask({ type: 'wait' }, { once: 'question 1' }).catch(() => {});
await order.snapshot();
// The effects are stored as done after a moment.
await new Promise((resolve) => setTimeout(resolve, 500));

const session = await store.open('default', systemClock);
const [row] = await session.list({ kind: 'orders', limit: 1 });
const name = { kind: 'orders', key: 'o-17', shard: shardOf('o-17'), life: 1 };
const { tag, body } = await session.read({ ...name, was: null });
if (row === undefined || body === null) throw new Error('the entity was not stored');

const run = (...args: readonly string[]) => execFileSync('git', args, { encoding: 'utf8' }).trim();
const commit = run('rev-parse', '--short=7', 'HEAD');
const sample = {
  ...{ commit, writtenAt: Date.now(), invocation, ...row, shard: name.shard, tag },
  body: Buffer.from(body).toString('base64'),
};
writeFileSync(SAMPLE, `${JSON.stringify(sample, null, 2)}\n`);
const guide = readFileSync(GUIDE, 'utf8');
writeFileSync(GUIDE, guide.replace(/^(\| 1 +\| )`\w{7}`/m, `$1\`${commit}\``));
console.log(`${fileURLToPath(SAMPLE)}: ${body.length} bytes, written by ${commit}`);
if (run('status', '--porcelain', 'src') !== '') {
  console.log(`src/ differs from ${commit}: commit, then run this again`);
  process.exitCode = 1;
}
process.exit();
