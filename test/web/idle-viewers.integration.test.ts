/** What bench/web/README.md says of the writes that presence costs an entity. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { trackPresence } from '../../src/machine.ts';
import { seededRandom } from '../../src/testing/index.ts';
import { openClub } from './club.ts';

test.each([
  [1, 100, 6, 7],
  [50, 40, 7, 12],
  [50, 150, 12, 20],
  [50, 400, 18, 100],
])(
  'the presence of %i idle viewers with a latency of %i ms causes %i to %i writes a minute',
  async (viewers, latencyMs, least, most) => {
    let writes = 0;
    const machine = createMachine({
      context: { online: [] as string[] },
      on: { presence: { actions: [trackPresence(), () => (writes += 1)] } },
    });
    const { on, sim } = await openClub('entities', { kind: () => ({ machine }) });
    const { api } = on();
    async function fetch(url: string, init: RequestInit) {
      await new Promise<void>((resolve) => sim.clock.setTimeout(resolve, latencyMs));
      return api(new Request(url, init));
    }
    for (let count = 0; count < viewers; count += 1) {
      const headers = () => ({ user: `user-${count}` });
      connect<typeof api>('http://club.test', {
        fetch,
        headers,
        clock: sim.clock,
        random: seededRandom(count + 1),
      })
        .entity('tables', 't')
        .subscribe(() => {});
      await sim.advance(1_200);
    }
    await sim.advance(60_000);
    writes = 0;
    await sim.advance(300_000);
    expect(writes / 5).toBeGreaterThanOrEqual(least);
    expect(writes / 5).toBeLessThanOrEqual(most);
  },
);
