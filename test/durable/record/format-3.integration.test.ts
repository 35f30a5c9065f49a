/** The rows of entities with deferred events, as the first release of format 3 wrote them. */
import { expect, test } from 'vitest';
import { type EntityStore, entities } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { deskKind } from '../store/format-3/machines.ts';
import { entitiesIn, testSample } from './sample-rows.ts';

async function expectToContinue(store: EntityStore): Promise<void> {
  const { cluster } = await LocalNode.start({ nodeName: 'later', store });
  const desks = entities(cluster, deskKind);
  const desk = desks.get('waiting');
  // Both are retries of deferred events.
  await desk.post({ type: 'note', text: 'posted' }, { once: 'post 1' });
  const answer = desk.ask({ type: 'note', text: 'asked' }, { once: 'ask 1' });
  await desk.ask({ type: 'open' });
  expect(await answer).toBe(2);
  expect((await desk.snapshot())?.context.notes).toEqual(['posted', 'asked']);
  await expect
    .poll(() => desks.deadLetters())
    .toMatchObject([
      { key: 'refusing', reason: 'finished', by: 'bob', event: { type: 'note', text: 'late' } },
    ]);
}

test('both entities of the sample have format 3', () => {
  expect(entitiesIn(3)).toEqual(['desks/waiting', 'desks/refusing']);
});

testSample(3, expectToContinue);
