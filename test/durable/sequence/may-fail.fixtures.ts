import { type AnyKind, defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';

const ALWAYS = { mayFail: 'always', retries: 1, maxDelayMs: 1_000, timeoutMs: 2_000 } as const;

export const jobOf = (run: () => unknown, options: object = {}) =>
  sequence()
    .sleep('rest', 100)
    .step('resize', run, { ...ALWAYS, ...options })
    .done();

export async function ran(machine: AnyKind['machine']) {
  const kind = defineKind({ name: 'jobs', machine, feeds: ['ends'], forgetAfterMs: 120_000 });
  const site = await KindNode.start([kind]);
  const { lastErrors } = site;
  await site.create(kind, 'j');
  await site.sim.advance(10_000);
  return { site, kind, lastErrors, state: () => site.snapshot(kind, 'j') };
}
