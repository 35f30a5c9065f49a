import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { storeAddressOf } from '../../src/membership/address.ts';
import type { Clock, Dialled, Link, Network, Parcel } from '../../src/ports.ts';
import { systemClock } from '../../src/system/clock.ts';
import { systemRandom } from '../../src/system/random.ts';
import { StoreNetwork } from '../../src/transport/store-network.ts';
import { tlsOverLinks } from '../../src/transport/tls-over-links.ts';

const [NEAR, FAR] = ['a'.repeat(32), 'b'.repeat(32)];
const MIB = 1_048_576;

/** Two networks. The test moves their packets, and may change them with `fault`. */
function pair(wrap = (network: Network) => network) {
  const time = { nowMs: 0 };
  const clock: Clock = Object.create(systemClock, { now: { value: () => time.nowMs } });
  const ports = { clock, random: systemRandom };
  const near = new StoreNetwork(NEAR, ports, () => {});
  const far = new StoreNetwork(FAR, ports, () => {});
  const world = { fault: (parcels: Parcel[]) => parcels, carried: [] as Uint8Array[] };
  const move = (from: StoreNetwork, to: StoreNetwork) => {
    const bodies = world.fault(from.collect()).map(({ body }) => body);
    world.carried.push(...bodies);
    to.receive(bodies);
  };
  const until = async (holds: () => boolean) => {
    for (let turn = 0; turn < 5_000 && !holds(); turn += 1) {
      move(near, far);
      move(far, near);
      await setImmediate();
    }
    expect(holds()).toBe(true);
  };
  const turns = (count: number) => {
    let left = count;
    return until(() => --left <= 0);
  };
  const dial = async () => {
    const results: Dialled[] = [];
    wrap(near).dial(storeAddressOf(FAR), (result) => results.push(result));
    await until(() => results.length > 0);
    return results[0];
  };
  const connect = async () => {
    const accepted: Link[] = [];
    const handlers = { listening() {}, failed() {}, link: (link: Link) => accepted.push(link) };
    wrap(far).listen(storeAddressOf(FAR), handlers);
    const dialled = await dial();
    if (!dialled?.ok || !accepted[0]) throw new Error('no link');
    return [opened(dialled.link), opened(accepted[0])] as const;
  };
  return { near, far, time, world, until, turns, dial, connect };
}

function opened(link: Link) {
  const chunks: Uint8Array[] = [];
  const closed: (string | null)[] = [];
  link.open({
    data: (chunk) => chunks.push(chunk),
    drain: () => {},
    closed: (error) => closed.push(error?.message ?? null),
  });
  const size = () => chunks.reduce((sum, { length }) => sum + length, 0);
  return { link, closed, size, bytes: () => Buffer.concat(chunks) };
}

const withTls = (network: Network) => tlsOverLinks(network, () => ({ kind: 'anonymous' }));

describe.each([
  ['plain', undefined],
  ['with TLS', withTls],
])('a link through the store, %s,', (_, wrap) => {
  test('delivers each byte once despite duplicate packets, and ends without an error', async () => {
    const { world, until, connect, near, far } = pair(wrap);
    world.fault = (parcels) => [...parcels, ...parcels];
    const [a, b] = await connect();
    const sent = Buffer.alloc(1.5 * MIB, 'thirteen byte');
    a.link.write(sent);
    a.link.end();
    await until(() => a.closed.length + b.closed.length === 2 && !near.hasLinks && !far.hasLinks);
    expect(b.bytes().equals(sent)).toBe(true);
    expect([a.closed, b.closed]).toEqual([[null], [null]]);
  });

  test('is reset at both ends when a failed exchange has lost a packet', async () => {
    const { world, until, turns, connect, far } = pair(wrap);
    const [a, b] = await connect();
    await turns(20);
    world.fault = () => [];
    a.link.write(Buffer.from('lost'));
    await turns(5);
    world.fault = (parcels) => parcels;
    far.failed(new Error('no reply'));
    await until(() => a.closed.length + b.closed.length === 2);
    expect([a.closed, b.closed]).toEqual([
      ['the peer has reset the link'],
      ['the store lost a packet'],
    ]);
    expect(b.size()).toBe(0);
  });

  test('is discarded a minute after its end, if the peer has died', async () => {
    const { time, world, turns, connect, near } = pair(wrap);
    const [a] = await connect();
    await turns(20);
    world.fault = () => [];
    a.link.end();
    await turns(5);
    // A channel destroys its link when the peer does not close.
    if (wrap) a.link.destroy();
    await turns(5);
    time.nowMs = 60_001;
    await turns(5);
    expect([near.hasLinks, a.closed]).toEqual([false, [null]]);
  });

  test('closes at both ends when one destroys it', async () => {
    const { until, turns, connect, near, far } = pair(wrap);
    const [a, b] = await connect();
    await turns(20);
    a.link.destroy();
    await until(() => a.closed.length + b.closed.length === 2 && !near.hasLinks && !far.hasLinks);
    expect([a.closed, b.closed]).toEqual([[null], ['the peer has reset the link']]);
  });
});

test('a paused link through the store receives only one flow-control window of 1 MiB, and the rest when it resumes', async () => {
  const { until, turns, connect } = pair();
  const [a, b] = await connect();
  b.link.setPaused?.(true);
  expect(a.link.write(new Uint8Array(3 * MIB))).toBe(false);
  await turns(30);
  expect(b.size()).toBe(MIB);
  b.link.setPaused?.(false);
  await until(() => b.size() === 3 * MIB);
});

test('with TLS over a link through the store, the store sees no plaintext, and both ends have the same channel binding', async () => {
  const { world, until, connect } = pair(withTls);
  const [a, b] = await connect();
  a.link.write(Buffer.from('card number'));
  await until(() => b.size() === 11);
  expect(Buffer.concat(world.carried).includes('card number')).toBe(false);
  expect(a.link.channelBinding).toHaveLength(32);
  expect(b.link.channelBinding).toEqual(a.link.channelBinding);
});

test('a dial through the store is refused when nothing is listening, and malformed packets are ignored', async () => {
  const { dial, far } = pair();
  far.receive([new Uint8Array(5)]);
  expect(far.collect()).toEqual([]);
  expect(await dial()).toMatchObject({ ok: false, failure: 'refused' });
});

test('a slow reader gets a full window in time slices, and then the end of the link', async () => {
  const { near, far, time, until, dial } = pair();
  const seen: (number | string)[] = [];
  const data = ({ length }: Uint8Array) => {
    time.nowMs += 1_000;
    seen.push(length);
  };
  const handlers = { data, drain() {}, closed: () => seen.push('closed') };
  far.listen(storeAddressOf(FAR), {
    listening() {},
    failed() {},
    link: (link) => link.open(handlers),
  });
  const dialled = await dial();
  if (!dialled?.ok) throw new Error('no link');
  dialled.link.write(new Uint8Array(MIB));
  dialled.link.end();
  far.receive([1, 2, 3, 4].flatMap(() => near.collect()).map(({ body }) => body));
  expect(seen).toEqual([65_536]);
  await until(() => seen.includes('closed'));
  expect(seen).toEqual([...Array(16).fill(65_536), 'closed']);
});

test('a hurried link is read to its end while a slow reader has used up the time slice', async () => {
  const { near, far, time, connect, turns } = pair();
  const [[slowNear, slowFar], [quickNear, quickFar]] = [await connect(), await connect()];
  const data = () => {
    time.nowMs += 1_000;
  };
  slowFar.link.open({ data, drain() {}, closed() {} });
  quickFar.link.hurry?.();
  await turns(2);
  for (const { link } of [slowNear, quickNear]) link.write(new Uint8Array(MIB / 4));
  far.receive(near.collect().map(({ body }) => body));
  expect([slowFar.link.hasUnread, quickFar.size()]).toEqual([true, 262_144]);
});
