import { expect, test } from 'vitest';
import type { Scenario } from '../../../src/testing/index.ts';
import { outcomeOn } from '../../testing/explore/engines.ts';
import { ABORT, uploads } from './abort.fixtures.ts';

test.for([false, true])(
  '`explore` finds an aborted job whose call took effect, unless the step has `atMostOnce` (atMostOnce: %s)',
  async (atMostOnce) => {
    const { kind } = uploads({ atMostOnce });
    const scenario: Scenario<typeof kind, { isUploaded: boolean }> = {
      kinds: [kind],
      world: () => ({ isUploaded: false }),
      steps: { upload: (_, { world }) => void Object.assign(world, { isUploaded: true }) },
      start: async ({ of, may }) => {
        const upload = await of(kind).create('u');
        may('abort', () => upload.ask(ABORT));
      },
      atEnd: {
        honest: ({ world, state }) => !world.isUploaded || state(kind, 'u')?.value !== 'cancelled',
      },
    };
    const quick = await outcomeOn('quick', scenario as never, ['uploads/u'], { faults: 1 });
    const full = await outcomeOn('full', scenario as never, ['uploads/u'], { faults: 1 });
    expect(quick).toEqual({ ...full, fallback: null });
    expect(quick.verdict.invariant).toBe(atMostOnce ? undefined : 'honest');
  },
);
