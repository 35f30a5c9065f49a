import { describe, expect, it } from 'vitest';
import type { InspectionEvent } from 'xstate';
import { createSimulation } from '../../../src/testing/index.ts';

const created = (events: readonly InspectionEvent[]) =>
  events.filter(({ type }) => type === '@xstate.actor').map(({ actorRef }) => actorRef);

describe('the inspector in the option `inspect`', () => {
  it('receives nothing from idle nodes that have themselves as seeds', async () => {
    const seen: InspectionEvent[] = [];
    const seeds = ['a:4369', 'b:4369', 'c:4369'];
    const sim = createSimulation({
      nodes: ['a', 'b', 'c'].map((name) => ({ name, seeds })),
      config: { inspect: (event) => seen.push(event) },
    });
    sim.start();
    await sim.advance(60_000);
    expect(created(seen)).toHaveLength(18);
    seen.length = 0;
    await sim.advance(600_000);
    expect(seen).toEqual([]);
  });
});
