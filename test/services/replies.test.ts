import { describe, expect, test } from 'vitest';
import { simulated } from './simulated.ts';

const DOCUMENT = 'x'.repeat(10_000);
/** The queue holds ten documents, and the reserve 39 more. */
const limits = { maxDataQueueBytes: 100_000, maxMessageBytes: 20_000 };

async function shop(nodes = 2) {
  const cluster = await simulated(nodes, { limits });
  const { on, outcome, pause } = cluster;
  const runs = { now: 0 };
  const methods = {
    later: () => pause(50).then(() => DOCUMENT),
    now: () => {
      runs.now += 1;
      return DOCUMENT;
    },
    charge: () => pause(50).then(() => 'charged'),
  };
  await outcome(on(2).serve('shop', methods));
  const ask = (method: string, from = 1) =>
    on(from)
      .service('shop')
      .ask(method)
      .then((reply) => (reply === DOCUMENT ? 'document' : reply));
  const burst = (count: number, method: string) => cluster.tally(count, () => ask(method), 0);
  return { ...cluster, ask, burst, runs, warnings: cluster.eventsOn(2, 'warning') };
}

describe('replies that are ready at once', () => {
  test('all arrive if they fit into the send queue and the reserve, also a second time', async () => {
    const { burst, warnings } = await shop();
    expect(await burst(45, 'later')).toEqual({ document: 45 });
    expect(await burst(45, 'later')).toEqual({ document: 45 });
    expect(warnings).toEqual([]);
  });

  test('are dropped beyond the reserve, with one warning that names the method and the limit', async () => {
    const { burst, warnings } = await shop();
    expect(Object.keys(await burst(100, 'later'))).toEqual(['document', 'overloaded']);
    expect(warnings).toMatchObject([
      {
        code: 'CHARTMESH_REPLY_DROPPED',
        message: expect.stringMatching(/the method shop\.later .*`limits.maxDataQueueBytes`/),
      },
    ]);
  });

  test('never displace a small reply', async () => {
    const { ask, tally } = await shop();
    const outcomes = await tally(600, (index) => ask(index < 100 ? 'later' : 'charge'), 0);
    expect(outcomes.charged).toBe(500);
  });
});

describe('while the replies of a method overflow', () => {
  test('its calls are refused as `busy` before they run, and run again afterwards', async () => {
    const { burst, runs, warnings } = await shop();
    // The record that is being filled does not count, so the queue takes three more than ten.
    expect(await burst(100, 'now')).toEqual({ document: 13, busy: 87 });
    expect(runs.now).toBe(13);
    expect(await burst(5, 'now')).toEqual({ document: 5 });
    expect(warnings).toEqual([]);
  });

  test('another method of the service is not refused', async () => {
    const { ask, tally } = await shop();
    const outcomes = await tally(40, (index) => ask(index < 30 ? 'now' : 'charge'), 0);
    expect(outcomes).toEqual({ document: 13, busy: 17, charged: 10 });
  });

  test('a caller on another node is not refused', async () => {
    const { ask, outcome, sim } = await shop(3);
    sim.slowReceiver('n1', 100_000);
    const first = Promise.allSettled(Array.from({ length: 80 }, () => ask('later')));
    await sim.advance(100);
    expect(await outcome(ask('later', 3))).toBe('document');
    await outcome(first);
  });
});
