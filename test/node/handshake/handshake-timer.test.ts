import { expect, it } from 'vitest';
import { HandshakeTimer } from '../../../src/node/handshake/handshake-timer.ts';
import type { Link } from '../../../src/ports.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

function patience() {
  const clock = new TestClock();
  const node = clock.node();
  return { clock, node, patience: new HandshakeTimer(node) };
}

it('the handshake timer expires once, after its timeout', () => {
  const { clock, patience: waiting } = patience();
  let overs = 0;
  waiting.renew(100, () => (overs += 1));
  clock.advance(99);
  expect(overs).toBe(0);
  clock.advance(1_000);
  expect(overs).toBe(1);
});

it('the handshake timer restarts on `renew`, and stops on `end`', () => {
  const { clock, node, patience: waiting } = patience();
  const overs: string[] = [];
  waiting.renew(100, () => overs.push('first'));
  clock.advance(60);
  waiting.renew(100, () => overs.push('second'));
  clock.advance(60);
  expect(overs).toEqual([]);
  clock.advance(40);
  expect(overs).toEqual(['second']);
  waiting.renew(100, () => overs.push('third'));
  waiting.end();
  expect(node.pending).toBe(0);
  clock.advance(1_000);
  expect(overs).toEqual(['second']);
});

it('the handshake timer lets data that arrived during a process pause be read before it expires', () => {
  const { clock, node, patience: waiting } = patience();
  const told: string[] = [];
  waiting.renew(100, () => told.push('over'));
  node.freeze();
  clock.advance(500);
  node.deliver(() => {
    told.push('the answer');
    waiting.end();
  });
  node.thaw();
  clock.advance(500);
  expect(told).toEqual(['the answer']);
});

it('the handshake timer waits longer in a process that is starved of CPU, but still expires', () => {
  const { clock, node, patience: waiting } = patience();
  const start = clock.now();
  const overs: number[] = [];
  waiting.renew(100, () => overs.push(clock.now() - start));
  for (let turn = 0; turn < 20; turn += 1) {
    node.freeze();
    clock.advance(190);
    node.thaw();
    clock.advance(10);
  }
  // Four waits. Each ends only when the process runs again.
  expect(overs).toEqual([790]);
});

it('the handshake timer does not expire while data from the peer is waiting to be read', () => {
  const clock = new TestClock();
  let looks = 0;
  const link = {
    get hasUnread() {
      looks += 1;
      return looks < 3;
    },
  } as Link;
  const waiting = new HandshakeTimer(clock.node(), link);
  let overs = 0;
  waiting.renew(100, () => (overs += 1));
  clock.advance(200);
  expect([looks, overs]).toEqual([3, 1]);
});
