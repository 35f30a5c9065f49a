import { describe, expect, test } from 'vitest';
import { createActor } from 'xstate';
import { startPair } from '../actor-pair.ts';
import { downOf, settled } from '../downs.ts';
import { tally } from './exposed.fixtures.ts';

describe('when an XState actor that is published with `expose` ends', () => {
  test('without ever having started, its monitors report `stopped`', async () => {
    const { here, there } = await startPair();
    const [first, second] = [createActor(tally), createActor(tally)];
    const refs = [first, second].map((actor) => here.actors.expose(actor));
    const downs = refs.map((ref) => downOf(there, ref));
    await settled(here, there);
    first.stop();
    expect(await downs[0]).toMatchObject({ reason: 'stopped' });
    second.start().stop();
    expect(await downs[1]).toMatchObject({ reason: 'stopped' });
  });
});
