/** The recipes of docs/guides/web-servers.md, as the programs of examples/frameworks. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { connect, type Exposed, type Shape } from '../../../src/client/index.ts';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';

interface Counter extends Shape {
  event: { type: 'add'; more?: unknown };
  view: { count: number };
  creation: [];
}

const RECIPES = {
  hono: blockOf('docs/guides/web-servers.md', 'new Hono()'),
  express: blockOf('docs/guides/web-servers.md', 'express()'),
  fastify: blockOf('docs/guides/web-servers.md', 'fastify()'),
};

test.each(Object.entries(RECIPES))(
  'the recipe for %s streams states, refuses oversized and malformed requests, and exits on SIGTERM',
  async (name, recipe) => {
    const file = fileURLToPath(
      new URL(`../../../examples/frameworks/${name}.mjs`, import.meta.url),
    );
    expect(readFileSync(file, 'utf8')).toContain(recipe);
    const ports = { PORT: `${await freePort()}`, CLUSTER_PORT: `${await freePort()}` };
    const server = new Program([file], { env: { ...process.env, ...ports } });
    onTestFinished(() => server.dispose());
    const url = `http://127.0.0.1:${ports.PORT}/api`;
    const headers = { 'x-user': 'ann', 'accept-encoding': 'gzip' };
    const newClient = () =>
      connect<{ '~kinds'?: { counters: Exposed<Counter> } }>(url, { headers: () => headers });
    const post = (action: string, body: string, signal: AbortSignal | null = null) =>
      fetch(`${url}/${action}`, {
        method: 'POST',
        headers: { ...headers, 'content-type': 'application/json' },
        body,
        signal,
      });
    await expect.poll(async () => (await post('ask', '{}')).status).toBe(400);

    // The events of one client reach the other through its stream, although the server compresses
    // responses.
    const [reader, writer] = [newClient(), newClient().entity('counters', 'ann')];
    const shown = reader.entity('counters', 'ann');
    const { unsubscribe } = shown.subscribe();
    onTestFinished(unsubscribe);
    await writer.create();
    for (const count of [1, 2]) {
      await writer.ask({ type: 'add' });
      await expect.poll(() => shown.getSnapshot().context).toEqual({ count });
    }
    expect(reader.connection.getSnapshot()).toEqual({ status: 'live' });

    // The limits of the handler hold behind a body parser, and so does that of the parser.
    const deep = JSON.parse(`${'['.repeat(40)}${']'.repeat(40)}`);
    for (const more of [deep, 'x'.repeat(70_000), 'x'.repeat(200_000)]) {
      await expect(writer.ask({ type: 'add', more })).rejects.toMatchObject({
        reason: 'too_large',
      });
    }
    expect((await post('ask', '{"kind":')).status).toBe(400);

    // A caller may have 20 streams, so those of disconnected readers must have been released.
    for (let left = 0; left < 25; left += 1) {
      const leaving = new AbortController();
      const response = await post('watch', '{"entities":[]}', leaving.signal);
      expect([response.status, response.headers.get('content-encoding')]).toEqual([200, null]);
      leaving.abort();
    }

    // The reader still tries to reconnect, over a keep-alive connection.
    server.child.kill('SIGTERM');
    expect(await server.exit(), server.log).toBe(0);
  },
);
