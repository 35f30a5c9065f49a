import { defineKind } from '../../../src/durable/index.ts';
import { cron, sequence } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';

export const HOUR_MS = 3_600_000;

export function reports() {
  const runs: string[] = [];
  const machine = sequence<{ scheduledAt: number }>()
    .step(
      'run',
      ({ input }) => {
        const time = new Date(input.scheduledAt).toISOString().slice(11, 16);
        runs.push(time);
        if (time === '02:00') throw new Error('broken');
      },
      { retries: 0 },
    )
    .done();
  const kindOf = (pattern?: string, more = {}) =>
    defineKind({
      name: 'reports',
      machine,
      schedule: pattern === undefined ? undefined : cron(pattern, 'UTC'),
      ...more,
    });
  return { runs, kindOf };
}

/** The simulation begins at midnight. */
export async function hourly(more = {}) {
  const { runs, kindOf } = reports();
  const kind = kindOf('0 * * * *', more);
  const site = await KindNode.start([kind]);
  await site.sim.advance(5_000);
  const runsIn = async (hours: number) => {
    await site.sim.skip(hours * HOUR_MS);
    return runs.splice(0);
  };
  const tell = (type: string, fields = {}) =>
    site.ask({ ...kind, name: 'reports.schedule' }, 'main', type, fields);
  return { site, kind, kindOf, runsIn, tell };
}
