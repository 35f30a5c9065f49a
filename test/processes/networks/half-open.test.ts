import { expect, test } from 'vitest';
import { Lab } from '../../support/network-lab.ts';
import { expectVerdicts } from './contract.ts';
import { exactly, speedGoal } from './figures.ts';
import { describeNetworks, meshOn, T } from './networks.ts';

const EXIT_MS = 2_000;

async function pairWithTraffic() {
  const lab = await Lab.open(2);
  const { nodes, hosts } = await meshOn(lab);
  const [[here, there], [node, other]] = [hosts, nodes];
  if (!here || !there || !node || !other) throw new Error('there are two');
  // Keep pings going, so that unacknowledged data is queued in the kernel once packets are dropped.
  await node.startPings(other.id);
  return { lab, here, there, node, other };
}

/**
 * Whether a line of `ss` shows sent data that is not acknowledged. Its columns are the state, the
 * receive queue and the send queue.
 */
function isQueued(line: string): boolean {
  return Number(line.split(/\s+/)[2]) > 0;
}

describeNetworks('a connection whose other end vanishes silently', () => {
  // These tests stop the pings, which would delay the exit. They do not await that, because the
  // last ping gets no answer.
  test('is detected by the heartbeat timeout, leaves no socket open, and does not keep the process from exiting', async () => {
    const { lab, here, there, node, other } = await pairWithTraffic();
    lab.dropAll(there);
    await node.journal.waitForEvent('peer.suspect', 2 * T);
    expect(lab.sockets(here, there.address).map(isQueued)).toContain(true);
    const down = await node.journal.waitForDown(other.id, 4 * T);
    expectVerdicts('half-open, data queued: nodeDown after the last record', [
      { observer: node, down },
    ]);
    const left = lab.sockets(here, there.address).filter((line) => !line.startsWith('SYN-SENT'));
    exactly('half-open, data queued: sockets and buffers left', 0, left.length);

    void node.stopPings().catch(() => {});
    const calledAt = performance.now();
    await node.stop();
    expect(await node.waitForExit(10_000)).toMatchObject({ code: 0 });
    speedGoal('half-open: exit of the process after stop()', EXIT_MS, performance.now() - calledAt);
  });

  test('does not block the exit of a process that stops before it notices', async () => {
    const { lab, here, there, node } = await pairWithTraffic();
    lab.dropAll(there);
    void node.stopPings().catch(() => {});
    const calledAt = performance.now();
    await node.stop();
    expect(await node.waitForExit(10_000)).toMatchObject({ code: 0 });
    speedGoal(
      'half-open, not noticed yet: exit of the process after stop()',
      EXIT_MS,
      performance.now() - calledAt,
    );
    exactly(
      'half-open, not noticed yet: sockets left after the exit',
      0,
      lab.sockets(here, there.address).length,
    );
  });
});
