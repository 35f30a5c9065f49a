/** A limit that a provider's Retry-After or an operator has paused. */
import { describe, expect, test } from 'vitest';
import { levelOf, describe as textOf } from '../../../src/api/reports/log.ts';
import { limits } from '../../../src/durable/index.ts';
import { limit } from '../../../src/machine.ts';
import { keysOf, startProvider } from './provider.ts';

describe.each([
  ['concurrency', { concurrency: 2 }],
  ['a rate', { rate: { count: 2, perMs: 500 } }],
])('a Retry-After under %s', (_, options) => {
  test('pauses the limit on all nodes, even across a crash, and all jobs finish afterwards', async () => {
    let opensAt = Number.POSITIVE_INFINITY;
    const api = limit('api', { ...options, pauseOnRetryAfter: true });
    const errorOf = ({ at }: { at: number }) =>
      at < opensAt ? { retryAfterMs: opensAt - at } : undefined;
    const provider = await startProvider(() => ({ limit: api }), { nodes: 2, errorOf });
    const { sim, calls } = provider;
    opensAt = sim.clock.now() + 30_000;
    await provider.send('go', keysOf('a', 12));
    await sim.advance(2_000);
    await provider.site.crash('n1', 10_000);
    expect(await sim.settle(limits(sim.node('n2').cluster).list())).toMatchObject([
      { queued: 10, paused: { until: expect.any(Date), by: null } },
    ]);
    await sim.until(() => calls.length === 14, { withinMs: 30_000 });
    expect(calls.filter(({ at }) => at < opensAt)).toHaveLength(2);
  });
});

describe('an operator', () => {
  const api = limit('api', { concurrency: 2, rate: { count: 100, perMs: 60_000 } });

  async function started() {
    const provider = await startProvider(() => ({ limit: api }), { nodes: 2, callMs: 1_000 });
    await provider.send('go', keysOf('a', 10));
    await provider.sim.advance(500);
    return { ...provider, all: (node = 'n1') => limits(provider.sim.node(node).cluster) };
  }

  test('sees the running and queued counts of a limit in `list()`', async () => {
    const { sim, all } = await started();
    expect(await sim.settle(all().list())).toEqual([
      {
        name: 'api',
        kinds: ['jobs'],
        concurrency: 2,
        perGroup: null,
        groupRate: null,
        rates: [{ count: 100, perMs: 60_000, used: 2 }],
        running: 2,
        queued: 8,
        paused: null,
      },
    ]);
  });

  test('can pause a limit until `resume`, even across crashes, while running attempts finish', async () => {
    const { sim, site, all, calls } = await started();
    await sim.settle(all().pause('api', { by: 'ada' }));
    await sim.advance(2_000);
    for (const node of ['n1', 'n2']) await site.crash(node, 10_000);
    expect(calls).toHaveLength(2);
    expect(await sim.settle(all('n2').list())).toMatchObject([
      { running: 0, queued: 8, paused: { until: null, by: 'ada' } },
    ]);
    await sim.settle(all('n2').resume('api'));
    await sim.advance(100);
    expect(calls).toHaveLength(4);
  });

  test('pauses a limit for a time', async () => {
    const { sim, all, calls } = await started();
    await sim.settle(all().pause('api', { ms: 5_000 }));
    await sim.advance(4_900);
    expect(calls).toHaveLength(2);
    await sim.advance(200);
    expect(calls).toHaveLength(4);
  });

  test.each([
    ['apj', {}, 'no served kind uses the limit "apj"; there are "api"'],
    ['api', { ms: 0 }, 'ms must be a number of milliseconds above 0'],
    ['api', { forMs: 1 }, 'forMs'],
  ])('cannot pause %s with %j', async (name, options, message) => {
    const { sim, all } = await started();
    await expect(sim.settle(all().pause(name, options as object))).rejects.toThrow(message);
  });
});

test.for([
  [900_000, /^info the limit api is paused until \S+, by an error's retryAfterMs$/],
  [901_000, /^warn the limit api is paused until .* not a date.* `chartmesh resume api`/],
] as const)(
  'a limit that `retryAfterMs` pauses for %i ms is logged once',
  async ([retryAfterMs, line]) => {
    const api = limit('api', { concurrency: 2, pauseOnRetryAfter: true });
    // The second error asks for a pause that ends within the first one.
    let errors = 0;
    const errorOf = () => ({ retryAfterMs: errors++ === 0 ? retryAfterMs : 5 });
    const { site, send } = await startProvider(() => ({ limit: api }), { errorOf });
    const lines: string[] = [];
    site.sim.node('n1').cluster.events$.subscribe((event) => {
      if (event.type === 'limit.paused') lines.push(`${levelOf(event)} ${textOf(event)}`);
    });
    await send('go', keysOf('a', 2));
    await site.sim.advance(10_000);
    expect(lines).toEqual([expect.stringMatching(line)]);
  },
);
