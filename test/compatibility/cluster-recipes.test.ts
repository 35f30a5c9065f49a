/** The recipes of the cache and the gateway on real processes, beside a node without topics. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf, everyBlockOf, filesOf } from '../../harness/manual/blocks.ts';
import { runFiles } from '../manual/pages/run-program.ts';
import { folderWith } from '../manual/programs/load-source.ts';
import { freePort } from '../support/free-port.ts';
import { Middleman } from '../support/middleman.ts';
import { Member } from './member.ts';
import { describeRelease } from './release.ts';

const RELEASE = '0.6.0';
const clusterSecret = 'a secret of both builds';
const env = { ...process.env, CHARTMESH_SECRET: clusterSecret };

/** GET reads a key through the cache, and POST invalidates it. A folder is the database. */
const SHOP = `
  import { readFile } from 'node:fs/promises';
  import { createServer } from 'node:http';
  import { Cluster } from 'chartmesh';
  import { createCache } from './cache.ts';

  const [folder, options] = process.argv.slice(2);
  const prices = createCache(Cluster, 'prices', (key) => readFile(folder + key, 'utf8'));
  Cluster.events$.subscribe(({ type, nodeId }) => console.log(type, nodeId));
  await Cluster.start(JSON.parse(options));
  const server = createServer(async ({ method, url }, response) =>
    response.end(method === 'POST' ? prices.invalidate(url) : await prices.get(url)),
  ).listen(0, '127.0.0.1', () => console.log('http://127.0.0.1:' + server.address().port));
`;

async function startReleased() {
  const member = await Member.start(RELEASE, { nodeName: 'old', clusterSecret });
  onTestFinished(() => member.kill());
  const view = () =>
    member.run(({ cluster, events$ }) => {
      const downs: string[] = [];
      events$
        .subscribe((event) => event.type === 'node.down' && downs.push(event.reason))
        .unsubscribe();
      return { peers: cluster.getConnectedNodeCount(), downs };
    });
  return { id: member.id, view };
}

describeRelease(RELEASE, 'the recipes of the cluster beside release', () => {
  test.each([
    { outage: 'short', endsAt: /peer\.suspect shop/, heartbeatMissThreshold: 20 },
    { outage: 'long', endsAt: /node\.down shop/, heartbeatMissThreshold: 8 },
  ])(
    'the cache returns the current values after a $outage TCP outage in which it missed invalidations',
    async ({ outage, endsAt, heartbeatMissThreshold }) => {
      const old = await startReleased();
      const folder = folderWith({ tea: '1', coffee: '1' });
      const files = {
        'cache.ts': blockOf('docs/recipes/topics.md', '// cache.ts'),
        'main.ts': SHOP,
      };
      let isCut = false;
      async function startShop() {
        const [proxy, port] = [await Middleman.listen(), await freePort()];
        onTestFinished(() => proxy.close());
        proxy.forwardTo(port);
        proxy.isCut = (dialer) => isCut && dialer !== old.id;
        const options = {
          ...{ nodeName: 'shop', host: '127.0.0.1', port, advertisePort: proxy.port },
          ...{ seeds: [old.id], clusterSecret, heartbeatIntervalMs: 1_000, heartbeatMissThreshold },
        };
        const program = runFiles(files, 'main.ts', { args: [folder, JSON.stringify(options)] });
        const [url] = await program.until(/http:\S+/);
        return {
          program,
          call: async (key: string, method = 'GET') =>
            (await fetch(`${url}/${key}`, { method })).text(),
        };
      }
      const [reader, writer] = [await startShop(), await startShop()];
      for (const { program } of [reader, writer]) await program.until(/node\.up shop/);
      const read = () => Promise.all([reader.call('tea'), reader.call('coffee')]);
      const write = (key: string, price: string) => {
        writeFileSync(`${folder}/${key}`, price);
        return writer.call(key, 'POST');
      };
      expect(await read()).toEqual(['1', '1']);
      await write('tea', '2');
      await expect.poll(read).toEqual(['2', '1']);

      isCut = true;
      await write('tea', '3');
      expect(await read()).toEqual(['2', '1']);
      await reader.program.until(endsAt);
      await read();
      await write('coffee', '4');
      expect(await reader.call('coffee')).toBe('1');
      isCut = false;
      await expect.poll(read).toEqual(['3', '4']);
      expect(reader.program.stdout.includes('node.down')).toBe(outage === 'long');
      expect(await old.view()).toEqual({ peers: 2, downs: [] });
    },
  );

  test('the gateway refuses no request in a rolling deploy', async () => {
    const old = await startReleased();
    const files = filesOf(everyBlockOf('docs/recipes/gateway.md', 'ts'));
    async function start(file: string) {
      const [port, httpPort] = [await freePort(), await freePort()];
      const program = runFiles(files, file, { args: [`${port}`, `${httpPort}`, old.id], env });
      return { program, url: `http://127.0.0.1:${httpPort}`, answer: `200 served by ${httpPort}` };
    }
    const gateway = await start('gateway.ts');
    const post = async () => {
      const response = await fetch(gateway.url, { method: 'POST', body: 'an order' });
      return `${response.status} ${await response.text()}`;
    };
    const listed = () => gateway.program.stdout.trim().split('\n').at(-1);
    await expect.poll(post).toBe('503 ');
    const backends = [
      await start('backend.ts'),
      await start('backend.ts'),
      await start('backend.ts'),
    ];
    await expect.poll(listed).toBe('backends: 3');

    const answers = new Set<string>();
    let isDeploying = true;
    onTestFinished(() => {
      isDeploying = false;
    });
    const clients = Array.from({ length: 8 }, async () => {
      while (isDeploying) answers.add(await post().catch(String));
    });
    for (const { program, url } of [...backends]) {
      const replacement = await start('backend.ts');
      backends.push(replacement);
      await expect.poll(() => answers).toContain(replacement.answer);
      // An unfinished upload keeps the old backend in the cluster after it has closed its server.
      const upload = request(url, { method: 'POST', headers: { expect: '100-continue' } });
      await once(upload, 'continue');
      upload.on('error', () => {});
      program.child.kill('SIGTERM');
      await expect
        .poll(() =>
          fetch(url, { headers: { connection: 'close' } }).then(
            () => 'open',
            () => 'closed',
          ),
        )
        .toBe('closed');
      for (let turn = 0; turn < 8; turn += 1) answers.add(await post());
      upload.end();
      expect(await program.exit(), program.log).toBe(0);
    }
    isDeploying = false;
    await Promise.all(clients);
    expect(answers, gateway.program.stderr).toEqual(new Set(backends.map(({ answer }) => answer)));
    await expect.poll(old.view).toEqual({ peers: 4, downs: Array(3).fill('graceful_shutdown') });
  });
});
