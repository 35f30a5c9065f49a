import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import { parseConfig } from '../../../src/api/config/config.ts';
import { Reports } from '../../../src/api/reports/reports.ts';
import { clusterMachine } from '../../../src/machines/cluster.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import type { NodeInfo } from '../../../src/membership/node-info.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { seededRandom } from '../../../src/testing/clock/random.ts';

function info(name: string): NodeInfo {
  return {
    id: NodeId.parse(`${name}@10.0.0.1:4369`),
    name,
    metadata: {},
    host: '10.0.0.1',
    port: 4369,
    status: 'connected',
    processCount: 0,
    lastHeartbeatAt: 0,
    uptimeMs: 0,
  };
}

const [B, C] = [info('b'), info('c')];
const chart = createActor(clusterMachine);

/** The calls of all observers, in order. */
function announcer() {
  const seen: string[] = [];
  let nodes: readonly NodeInfo[] = [];
  const clock = new TestClock().node();
  const all = new Reports({ clock, random: seededRandom(1), warn: () => {} }, () => ({
    self: { id: info('a').id, uid: '', incarnation: 1 },
    others: () => nodes,
    connected: () => nodes,
    available: () => nodes,
  }));
  const hold = () => all.begin(chart, parseConfig({ nodeName: 'a' }));
  hold();
  all.streams.nodes$.subscribe((list) => seen.push(`nodes ${list.length}`));
  all.streams.connectedNodes$.subscribe((list) => seen.push(`connected ${list.length}`));
  all.streams.nodeUp$.subscribe(({ id }) => seen.push(`up$ ${NodeId.getName(id)}`));
  all.streams.nodeDown$.subscribe(({ nodeId }) => seen.push(`down$ ${NodeId.getName(nodeId)}`));
  all.onUp.add(({ id }) => seen.push(`onUp ${NodeId.getName(id)}`));
  all.onDown.add((id, reason) => seen.push(`onDown ${NodeId.getName(id)} ${reason}`));
  seen.length = 0;
  const up = (node: NodeInfo) => {
    nodes = [...nodes, node];
    all.up(node);
  };
  const down = (node: NodeInfo) => {
    nodes = nodes.filter(({ id }) => id !== node.id);
    all.down(node.id, 'connection_closed');
  };
  return { all, hold, seen, up, down };
}

describe('the dispatcher of `nodeUp` and `nodeDown` notifications', () => {
  it('updates the node lists immediately, but buffers events and callbacks until `release`', () => {
    const { all, seen, up, down } = announcer();
    up(B);
    up(C);
    down(B);
    expect(seen).toEqual([
      'nodes 1',
      'connected 1',
      'nodes 2',
      'connected 2',
      'nodes 1',
      'connected 1',
    ]);
    seen.length = 0;
    all.release();
    expect(seen).toEqual([
      'up$ b',
      'onUp b',
      'up$ c',
      'onUp c',
      'down$ b',
      'onDown b connection_closed',
    ]);
  });

  it('notifies the list observables first, then the event observable, then the callbacks', () => {
    const { all, seen, up, down } = announcer();
    all.release();
    up(B);
    down(B);
    expect(seen).toEqual([
      'nodes 1',
      'connected 1',
      'up$ b',
      'onUp b',
      'nodes 0',
      'connected 0',
      'down$ b',
      'onDown b connection_closed',
    ]);
  });

  it('calls all callbacks for one event before it handles an event that a callback has caused', () => {
    const { all, seen, up, down } = announcer();
    all.release();
    const late: string[] = [];
    const remove = all.onUp.add(() => {
      remove();
      down(B);
      up(C);
    });
    all.onUp.add(({ id }) => late.push(`up ${NodeId.getName(id)}`));
    all.onDown.add((id) => late.push(`down ${NodeId.getName(id)}`));
    up(B);
    expect(late).toEqual(['up b', 'down b', 'up c']);
    expect(seen.filter((line) => line.startsWith('on'))).toEqual([
      'onUp b',
      'onDown b connection_closed',
      'onUp c',
    ]);
  });

  it('queues events that occur during `release` behind the buffered ones', () => {
    const { all, seen, up, down } = announcer();
    up(B);
    up(C);
    const remove = all.onUp.add(() => {
      remove();
      down(B);
    });
    all.release();
    expect(seen.filter((line) => line.startsWith('on'))).toEqual([
      'onUp b',
      'onUp c',
      'onDown b connection_closed',
    ]);
  });

  it('delivers no more events after `mute`, even in the middle of `release`', () => {
    const { all, seen, up } = announcer();
    up(B);
    up(C);
    seen.length = 0;
    all.onUp.add(() => all.mute());
    all.release();
    up(B);
    expect(seen).toEqual(['up$ b', 'onUp b', 'connected 0', 'nodes 0']);
  });

  it('runs a function passed to `announce` after the buffered events, or immediately once they are released', () => {
    const { all, seen, up } = announcer();
    up(B);
    all.announce(() => seen.push('released'));
    seen.length = 0;
    all.release();
    all.announce(() => seen.push('at once'));
    expect(seen).toEqual(['up$ b', 'onUp b', 'released', 'at once']);
  });

  it('drops the events that a failed start has buffered', () => {
    const { all, seen, up, hold } = announcer();
    up(B);
    all.mute();
    seen.length = 0;
    hold();
    all.release();
    expect(seen).toEqual([]);
  });

  it('does not emit an empty node list again when it is muted', () => {
    const { all, seen } = announcer();
    all.mute();
    all.mute();
    expect(seen).toEqual([]);
  });
});

it('`status$` emits the current status to its first subscriber, even if that status was set earlier', () => {
  const ports = { clock: new TestClock().node(), random: seededRandom(1), warn: () => {} };
  const reports = new Reports(ports, () => undefined);
  const seen: string[] = [];
  reports.status('starting');
  reports.streams.status$.subscribe((status) => seen.push(status));
  reports.status('running');
  expect(seen).toEqual(['starting', 'running']);
});
