import { afterEach } from 'vitest';
import { bug, type EntityNodes, type Life, list, sender } from './entity-nodes.ts';

export const kinds = (life: Life) => [
  { name: 'lists', machine: list },
  { name: 'senders', machine: sender(life, 'lists') },
];
export const tell = (site: EntityNodes, events: readonly object[], from = 's') =>
  site.outcome(site.get('senders', from).ask({ type: 'tell', to: 'a', events }));

afterEach(() => {
  bug.isThere = false;
});
