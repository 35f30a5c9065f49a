import { expect, test } from 'vitest';
import { Channel } from '../../../src/node/session/channel.ts';
import { LinkSet } from '../../../src/node/session/link-set.ts';
import type { Link, LinkHandlers } from '../../../src/ports.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

/** A link that carries no data, and only records whether it was destroyed. */
class Mute implements Link {
  readonly remote = { host: '127.0.0.1', port: 1 };
  readonly local = this.remote;
  readonly channelBinding = null;
  readonly hasUnread = false;
  readonly queuedBytes = 0;
  readonly flushedBytes = 0;
  handlers: LinkHandlers | null = null;
  isDestroyed = false;

  claimProblem(): null {
    return null;
  }

  open(handlers: LinkHandlers): void {
    this.handlers = handlers;
  }

  keep(): void {}

  write(): boolean {
    return true;
  }

  end(): void {}

  destroy(): void {
    this.isDestroyed = true;
  }
}

const counters = { probe: null, add: () => {}, get: () => 0 };

test('an exception in the `closed` handler of a channel is reported, and is not thrown to the network', () => {
  const told: unknown[] = [];
  const link = new Mute();
  const bug = new Error('a bug');
  const host = {
    ...{ clock: new TestClock().node(), counters, links: new LinkSet(), closeTimeoutMs: 1_000 },
    failed: (error: unknown) => told.push(error),
  };
  new Channel(link, 1_024, host, {
    frame: () => true,
    broken: () => {},
    closed: () => {
      throw bug;
    },
  });
  link.handlers?.closed(null);
  expect(told).toEqual([bug]);
});

test('handshake frames stay intact after the network has reused its read buffer', () => {
  const link = new Mute();
  const host = {
    ...{ clock: new TestClock().node(), counters, links: new LinkSet(), closeTimeoutMs: 1_000 },
    failed: () => {},
  };
  const bodies: Uint8Array[] = [];
  const frame = (_: number, body: Uint8Array) => bodies.push(body) > 0;
  new Channel(link, 1_024, host, { frame, broken: () => {}, closed: () => {} });
  for (const hex of ['0000000101aa' + '0000000203bb', 'cc' + '0000000204dd', 'ee']) {
    const chunk = Buffer.from(hex, 'hex');
    link.handlers?.data(chunk);
    chunk.fill(0);
  }
  expect(bodies.map((body) => Buffer.from(body).toString('hex'))).toEqual(['aa', 'bbcc', 'ddee']);
});

test('data that arrived during a process pause is read before a closing link is destroyed', () => {
  const clock = new TestClock();
  const node = clock.node();
  const link = new Mute();
  const host = {
    clock: node,
    counters,
    links: new LinkSet(),
    closeTimeoutMs: 1_000,
    failed: () => {},
  };
  const owner = { frame: () => true, broken: () => {}, closed: () => {} };
  const channel = new Channel(link, 1_024, host, owner);
  channel.handOver(owner, 1_024);
  channel.finish();
  node.freeze();
  node.deliver(() => link.handlers?.data(Uint8Array.of(0)));
  clock.advance(2_000);
  node.thaw();
  clock.advance(900);
  expect(link.isDestroyed).toBe(false);
  clock.advance(200);
  expect(link.isDestroyed).toBe(true);
});
