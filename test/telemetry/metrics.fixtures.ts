import { setup } from 'xstate';
import { LocalNode } from '../support/local-node.ts';

const PACE = { heartbeatIntervalMs: 100, heartbeatMissThreshold: 30 } as const;

/** Rings after 20 ms. */
export const bell = setup({ delays: { soon: 20 } }).createMachine({
  initial: 'silent',
  states: { silent: { after: { soon: 'rung' } }, rung: { meta: { stuckAfterMs: 60_000 } } },
  on: { touch: { actions: () => {} } },
});

export async function startPair() {
  const a = await LocalNode.start({ nodeName: 'a', ...PACE });
  const b = await LocalNode.start({ nodeName: 'b', seeds: [a.id], ...PACE });
  await a.journal.waitForUp(b.id, 5_000);
  return { a, b };
}
