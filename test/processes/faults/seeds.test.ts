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
  test('leads to the second when the first is dead', async () => {
    const alive = await LocalNode.start({ nodeName: 'alive', host: '127.0.0.2' });
    const joiner = await LocalNode.start(
      { nodeName: 'joiner', seeds: [`seed.test:${alive.port}`] },
      { resolver: answering('127.0.0.9', '127.0.0.2') },
    );
    await waitForMesh([alive, joiner], 1_000);
    expect(joiner.cluster.getNodeIds()).toEqual([alive.id]);
    expect(joiner.journal.events('seed.unreachable')).toEqual([]);
  });

  test('leads to both when both are alive', async () => {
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

test.each([[[]], [['']]])('without seeds, %j, a node runs alone', async (seeds) => {
  const alone = await LocalNode.start({ nodeName: 'alone', seeds });
  expect(alone.cluster.getStatus()).toBe('running');
  expect(alone.cluster.getNodes()).toEqual([]);
});

describe('a node that lists itself as a seed', () => {
  /** Anything but a sign that the machine is busy. */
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

  test('by an alias reports that once, and does not dial it', async () => {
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

  test('by a name of both loopback addresses reports that, though one does not answer', async () => {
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
  ])('by a balancer %s finds the other node behind it', async (_, addresses) => {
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
  });

  test('by another address detects itself in a handshake, and again after each backoff', async () => {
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
    // What leads here today may be the address of another node tomorrow.
    expect(links.length).toBeGreaterThanOrEqual(2);
    expect(node.cluster.getNodes()).toEqual([]);
  });
});
