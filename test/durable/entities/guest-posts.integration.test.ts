/** Posts of a guest that has the full kind definition, but not the store of the kind's nodes. */
import { expect, onTestFinished, test } from 'vitest';
import { entities, memoryStore } from '../../../src/durable/index.ts';
import { createCluster, createGuest } from '../../../src/index.ts';
import { freePort } from '../../support/free-port.ts';
import { nodeOf, tabKind } from './tabs.ts';

/** `far` has a store of its own, and serves nothing yet. */
async function start() {
  const store = memoryStore();
  const seeds = [(await nodeOf(store)).seed];
  const far = createCluster();
  await far.start({ store: memoryStore(), seeds, port: await freePort(), host: '127.0.0.1' });
  onTestFinished(() => far.stop());
  const guest = await createGuest({ seeds, store });
  onTestFinished(() => guest.stop());
  return { far, guest, tabs: entities(guest, tabKind) };
}

test('a guest refuses a post if it has learned that the kind uses another store, even while no node serves the kind', async () => {
  const { far, tabs } = await start();
  const served = entities(far, tabKind);
  const tab = await tabs.create('a', { guest: 'ann' });
  await served.stop();
  const reasonOf = (call: Promise<unknown>) => call.catch(({ reason }) => reason);
  const brief = { timeoutMs: 200 };
  await expect.poll(() => reasonOf(tabs.count({}, brief))).toBe('not_served');
  await expect(tab.post({ type: 'add', n: 1 }, brief)).rejects.toMatchObject({ delivered: 'no' });
});

test('a guest that has posted to the wrong store warns once the kind is served', async () => {
  const { far, guest, tabs } = await start();
  const told: string[] = [];
  guest.events$.subscribe((event) => {
    if (event.type === 'entity.troubled') told.push(`${event.error}`);
  });
  await tabs.get('a').post({ type: 'add', n: 1 });
  await entities(far, tabKind).started;
  await expect.poll(() => told).toEqual([expect.stringContaining('later posts may overtake them')]);
});
