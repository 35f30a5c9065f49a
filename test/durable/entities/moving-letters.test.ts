/** A refused message is reported even when its entity leaves the node during the write. */
import { expect, test } from 'vitest';
import { EntityError } from '../../../src/durable/index.ts';
import { EntityNodes, list, sender } from './entity-nodes.ts';

/** n1 sends, and n2 hosts the receiver until its short handover timeout expires. */
async function started() {
  const site = await EntityNodes.start(
    (life) =>
      life.name === 'n1'
        ? [{ name: 'senders', machine: sender(life, 'lists') }]
        : [{ name: 'lists', machine: list, handOverMs: 100 }],
    2,
  );
  await site.outcome(site.get('lists', 'a').ask({ type: 'add', n: 1 }));
  await site.sim.advance(1_000);
  const letters: string[] = [];
  site.sim.node('n2').cluster.actors.deadLetters$.subscribe(({ error }) => {
    if (EntityError.is(error)) letters.push(`${error.reason} ${error.delivered}`);
  });
  const tell = () =>
    site.get('senders', 's').send({ type: 'tell', to: 'a', events: [{ type: 'typo' }] });
  return { site, letters, tell };
}

test('a refusal whose write is confirmed after the entity has left is reported', async () => {
  const { site, letters, tell } = await started();
  site.sim.store.degrade({ latencyMs: { min: 300, max: 300 } }, 'n2');
  tell();
  // The message has been read, and the write is in flight.
  await site.sim.advance(700);
  site.sim.store.degrade({}, 'n2');
  void site.of('lists', 'n2').stop();
  await site.sim.advance(60_000);
  expect(await site.deadRows('lists')).toHaveLength(1);
  expect(letters).toEqual(['no_transition no']);
});

test('a refusal whose write gets no reply before the entity has left is reported as uncertain', async () => {
  const { site, letters, tell } = await started();
  site.sim.store.loseReply('n2');
  tell();
  await site.sim.advance(100);
  void site.of('lists', 'n2').stop();
  await site.sim.advance(60_000);
  expect(await site.deadRows('lists')).toHaveLength(1);
  expect(letters).toEqual(['no_transition maybe']);
});
