import { describe, expect, it } from 'vitest';
import { createSimulation } from '../../../src/testing/index.ts';

describe('the store of a simulation', () => {
  it('refuses invalid names and values', async () => {
    const { store } = createSimulation();
    const invalid = { reason: 'invalid_argument' };
    expect(() => store.cut('n9')).toThrow(expect.objectContaining({ reason: 'unknown_node' }));
    expect(() => store.degrade({ lostReplies: 2 })).toThrow(expect.objectContaining(invalid));
    expect(() => store.restart({ downMs: -1 })).toThrow(expect.objectContaining(invalid));
    expect(() => createSimulation({ store: { latencyMs: { min: 2, max: 1 } } })).toThrow(
      expect.objectContaining(invalid),
    );
  });
});
