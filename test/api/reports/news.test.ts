import { expect, test } from 'vitest';
import { News } from '../../../src/api/reports/news.ts';
import type { ClusterEvent } from '../../../src/inspect/events.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { systemClock } from '../../../src/system/clock.ts';

const web = NodeId.parse('web@10.0.0.7:4369');

function told() {
  let now = 0;
  const wallNow = () => {
    now += 1;
    return now;
  };
  return new News({ ...systemClock, wallNow });
}

test('the list of recent cluster events keeps the last 24, newest first, each with its subject', () => {
  const news = told();
  news.add({ type: 'node.up', nodeId: web });
  news.add({ type: 'seed.unreachable', seed: 'db:4369', failure: 'refused' });
  expect(news.latest()).toEqual([
    {
      ...{ at: 2, type: 'seed.unreachable', about: 'db:4369', times: 1 },
      text: 'seed db:4369 cannot be reached (refused)',
    },
    { at: 1, type: 'node.up', about: web, text: 'node up: web@10.0.0.7:4369', times: 1 },
  ]);
  for (let count = 0; count < 30; count += 1) {
    news.add({ type: count % 2 ? 'peer.fresh' : 'peer.suspect', nodeId: web });
  }
  expect(news.latest()).toHaveLength(24);
});

test('the list of recent cluster events merges equal events into one entry with a count', () => {
  const news = told();
  const refused = (suppressed: number): ClusterEvent => ({
    ...{ type: 'peer.refused', direction: 'inbound', reason: 'auth', address: '10.0.0.9:5000' },
    ...{ nodeId: null, detail: 'wrong secret', suppressed },
  });
  news.add(refused(0));
  news.add(refused(7));
  expect(news.latest()).toMatchObject([{ at: 2, about: '10.0.0.9:5000', times: 9 }]);
});

test('the list of recent cluster events merges refusals that differ only in the port, but not different warnings', () => {
  const news = told();
  for (const port of [5_000, 5_001]) {
    news.add({
      ...{ type: 'peer.refused', direction: 'inbound', reason: 'auth', nodeId: null },
      ...{ address: `10.0.0.9:${port}`, detail: 'wrong secret', suppressed: 0 },
    });
  }
  news.add({ type: 'warning', code: 'A', message: 'one' });
  news.add({ type: 'warning', code: 'B', message: 'another' });
  expect(news.latest().map(({ type, times }) => [type, times])).toEqual([
    ['warning', 1],
    ['warning', 1],
    ['peer.refused', 2],
  ]);
});

test('the list of recent cluster events omits guest events and debug events', () => {
  const news = told();
  news.add({ type: 'guest.joined', nodeId: web, address: '10.0.0.7:5000' });
  news.add({ type: 'session.closed', nodeId: web, uid: '', cause: 'closed' });
  expect(news.latest()).toEqual([]);
});
