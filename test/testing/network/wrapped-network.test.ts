import { expect, onTestFinished, test } from 'vitest';
import { type ClusterPorts, createSimulation } from '../../../src/testing/index.ts';

type Network = ClusterPorts['network'];
type Link = Parameters<Parameters<Network['listen']>[1]['link']>[0];

/** The network with a call of `tap` before each write. All its reads share the same memory. */
function tapped(network: Network, tap: (bytes: Uint8Array) => void): Network {
  const wrapped = (link: Link) => {
    const write = link.write.bind(link);
    const open = link.open.bind(link);
    return Object.assign(link, {
      open: (handlers: Parameters<Link['open']>[0]) => {
        const data = (chunk: Uint8Array) => {
          const once = Uint8Array.from(chunk);
          handlers.data(once);
          once.fill(0xff);
        };
        open(
          Object.setPrototypeOf(
            { data, drain: () => handlers.drain(), closed: (e: null) => handlers.closed(e) },
            handlers,
          ),
        );
      },
      write: (bytes: Uint8Array) => {
        tap(bytes);
        return write(bytes);
      },
    });
  };
  return {
    dial: (to, done) =>
      network.dial(to, (result) =>
        done(result.ok ? { ok: true, link: wrapped(result.link) } : result),
      ),
    listen: (at, handlers) =>
      network.listen(at, {
        listening: (bound) => handlers.listening(bound),
        link: (link) => handlers.link(wrapped(link)),
        failed: (error) => handlers.failed(error),
      }),
  };
}

test('a wrapped network that counts traffic gets plain bytes, and may reuse its read buffer', async () => {
  const others: unknown[] = [];
  let bytesOut = 0;
  const sim = createSimulation({
    nodes: 2,
    ports: (_, { network }) => ({
      network: tapped(network, (bytes) => {
        if (!(bytes instanceof Uint8Array)) others.push(bytes);
        bytesOut += bytes.length;
      }),
    }),
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const [n1, n2] = sim.nodes.map(({ cluster }) => cluster);
  n1?.actors.behaviors.register('measure', (text: string) => text.length);
  const on = n1?.getLocalNodeId();
  const measure = n2 && (await sim.settle(n2.actors.spawn('measure', { on })));
  const before = bytesOut;
  expect(await sim.settle(measure?.ask('x'.repeat(200_000)) ?? Promise.reject())).toBe(200_000);
  expect(others).toHaveLength(0);
  expect(bytesOut - before).toBeGreaterThan(200_000);
});
