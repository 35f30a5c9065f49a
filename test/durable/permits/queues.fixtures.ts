import type { EntityNodes } from '../entities/entity-nodes.ts';
import { insideOf } from './provider.ts';

export async function stuckIn(site: EntityNodes): Promise<unknown> {
  const stored = insideOf(site).actors.inventory?.stored.get('entity:jobs');
  return (await site.sim.settle(stored?.totals()))?.states['job.calling']?.stuck;
}
