import { describe, expect, test } from 'vitest';
import { systemPorts } from '../../../src/api/config/cluster-ports.ts';
import type { Network, Resolver } from '../../../src/ports.ts';
import { ChildNode } from '../../support/child-node.ts';
import { freePort } from '../../support/free-port.ts';
import type { Entry } from '../../support/journal.ts';
import { LocalNode } from '../../support/local-node.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { measure } from '../../support/timing.ts';

const QUICK = { reconnectBaseDelayMs: 50, reconnectMaxDelayMs: 200 };

test('a seed that is down at the start is found within the backoff once it appears', async () => {
  const port = await freePort();
  const early = await ChildNode.start({
    nodeName: 'early',
    seeds: [`127.0.0.1:${port}`],
    ...QUICK,
  });
  await early.journal.waitForEvent('seed.unreachable', 1_000);
  const late = await ChildNode.start({ nodeName: 'late', port });
  const up = await early.journal.waitForUp(late.id, 1_000);
  measure('join: nodeUp after a late seed has started', up.at - late.started.resolvedAt);
  expect(early.journal.events('seed.unreachable')).toEqual([
    { type: 'seed.unreachable', seed: `127.0.0.1:${port}`, failure: 'refused' },
  ]);
});

function answering(...addresses: readonly string[]): Resolver {
  const { resolver } = systemPorts();
  return {
    resolve: (host, done) =>
      host === 'seed.test'
        ? resolver.resolve('127.0.0.1', () => done({ ok: true, addresses }))
        : resolver.resolve(host, done),
  };
}

describe('a seed whose host name has two addresses', () => {
  test('is joined through the second address when nothing listens at the first', async () => {
    const alive = await LocalNode.start({ nodeName: 'alive', host: '127.0.0.2' });
    const joiner = await LocalNode.start(
      { nodeName: 'joiner', seeds: [`seed.test:${alive.port}`] },
      { resolver: answering('127.0.0.9', '127.0.0.2') },
    );
    await waitForMesh([alive, joiner], 1_000);
    expect(joiner.cluster.getNodeIds()).toEqual([alive.id]);
    expect(joiner.journal.events('seed.unreachable')).toEqual([]);
  });

  test('connects the joining node to both nodes when both addresses answer', async () => {
    const one = await LocalNode.start({ nodeName: 'one', host: '127.0.0.2' });
    const two = await LocalNode.start({ nodeName: 'two', host: '127.0.0.3', port: one.port });
    const joiner = await LocalNode.start(
      { nodeName: 'joiner', seeds: [`seed.test:${one.port}`] },
      { resolver: answering('127.0.0.2', '127.0.0.3') },
    );
    // `one` and `two` have no seeds: they learn of each other from the joiner.
    await waitForMesh([one, two, joiner], 2_000);
    expect(joiner.cluster.getNodeIds().toSorted()).toEqual([one.id, two.id]);
  });
});

test.each([[[]], [['']]])('a node with the empty seed list %j runs alone', async (seeds) => {
  const alone = await LocalNode.start({ nodeName: 'alone', seeds });
  expect(alone.cluster.getStatus()).toBe('running');
  expect(alone.cluster.getNodes()).toEqual([]);
});

describe('a node that lists itself as a seed', () => {
  /** Matches every journal entry except `timer.late`, which only shows that the host is busy. */
  const news = (entry: Entry) =>
    entry.type === 'event' && entry.event.type === 'timer.late' ? undefined : entry;

  /** The machine's network, counting what reaches the listener. */
  function counted() {
    const { network } = systemPorts();
    const links: string[] = [];
    const counting: Network = {
      dial: network.dial,
      listen: (at, handlers) =>
        network.listen(at, {
          ...handlers,
          link: (link) => {
            links.push(link.remote.host);
            handlers.link(link);
          },
        }),
    };
    return { network: counting, links };
  }

  test('under a host alias emits `seed.self` once, and does not dial itself', async () => {
    const port = await freePort();
    const { network, links } = counted();
    const node = await LocalNode.start(
      { nodeName: 'self', port, seeds: [`localhost:${port}`], ...QUICK },
      { network },
    );
    await node.journal.waitForEvent('seed.self', 1_000);
    await node.journal.never(news, 'entry', 1_000);
    expect(node.journal.events('seed.self')).toEqual([
      { type: 'seed.self', seed: `localhost:${port}` },
    ]);
    expect(links).toEqual([]);
    expect(node.cluster.getNodes()).toEqual([]);
  });

  test('under a name with both loopback addresses emits `seed.self`, and no `seed.unreachable` for the address that does not answer', async () => {
    const port = await freePort();
    const node = await LocalNode.start(
      { nodeName: 'self', port, seeds: [`seed.test:${port}`], ...QUICK },
      { resolver: answering('::1', '127.0.0.1') },
    );
    await node.journal.waitForEvent('seed.self', 1_000);
    expect(node.journal.events('seed.unreachable')).toEqual([]);
  });

  test.each([
    ['alone', ['127.0.0.200']],
    ['and an address that nobody answers', ['127.0.0.200', '127.0.0.201']],
  ])(
    'through the address of a load balancer (%s) finds the other node once the balancer routes there',
    async (_, addresses) => {
      const port = await freePort();
      const other = await LocalNode.start({ nodeName: 'other', host: '127.0.0.2', port });
      const { network } = systemPorts();
      let behind = '127.0.0.1';
      const balanced: Network = {
        listen: network.listen,
        dial: (to, done) =>
          network.dial(to.host === '127.0.0.200' ? { ...to, host: behind } : to, done),
      };
      const node = await LocalNode.start(
        { nodeName: 'self', port, seeds: [`seed.test:${port}`], ...QUICK },
        { network: balanced, resolver: answering(...addresses) },
      );
      expect(node.cluster.getNodes()).toEqual([]);
      behind = '127.0.0.2';
      await waitForMesh([node, other], 2_000);
    },
  );

  test('under another of its IP addresses recognizes itself in the handshake, and keeps redialling with backoff', async () => {
    const port = await freePort();
    const { network, links } = counted();
    const node = await LocalNode.start(
      {
        nodeName: 'self',
        host: '0.0.0.0',
        advertiseHost: '127.0.0.1',
        port,
        seeds: [`127.0.0.5:${port}`],
        clusterSecret: 'sixteen bytes and more',
        ...QUICK,
        reconnectMaxDelayMs: 700,
      },
      { network },
    );
    await node.journal.waitForEvent('seed.self', 1_000);
    await node.journal.never(news, 'entry', 1_000);
    // The node keeps dialling, because an address that leads to itself may later lead to another
    // node.
    expect(links.length).toBeGreaterThanOrEqual(2);
    expect(node.cluster.getNodes()).toEqual([]);
  });
});
