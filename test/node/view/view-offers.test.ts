import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/membership/node-id.ts';
import { ViewOffers } from '../../../src/node/view/view-offers.ts';

/** A view of ten entries. */
const OWN = { digest: 'own digest', size: 10 };
const everybodyIsHere = () => true;

/** Rounds of 500 ms. In each round some peers report another digest, and some get the view. */
function rounds(maxEntries: number, heard: readonly (readonly string[])[], digest = 'another') {
  const offers = new ViewOffers(500, maxEntries);
  return heard.map((names, round) => {
    for (const name of names) offers.want(round * 500, name as NodeId, digest);
    const told: string[] = [];
    const next = () => offers.next(round * 500, OWN, everybodyIsHere);
    for (let id = next(); id; id = next()) told.push(id);
    return told;
  });
}

describe('when peers report a different digest, copies of the full membership view', () => {
  it('go to every such peer while they fit into the budget of a round', () => {
    expect(rounds(20, [['a', 'b'], ['a']])).toEqual([['a', 'b'], ['a']]);
  });

  it('go to each peer once per round, however often it reports a digest', () => {
    const offers = new ViewOffers(500, 80);
    const told: (string | null)[] = [];
    for (const now of [0, 100, 200, 499, 500]) {
      offers.want(now, 'a' as NodeId, 'another');
      told.push(offers.next(now, OWN, everybodyIsHere));
    }
    expect(told).toEqual(['a', null, null, null, 'a']);
  });

  it('go to the peers that have waited longest, even if the digests of others always differ', () => {
    const liars = ['x', 'y'];
    expect(rounds(20, [[...liars, 'a', 'b'], liars, liars, liars])).toEqual([
      ['x', 'y'],
      ['a', 'b'],
      ['x', 'y'],
      ['x', 'y'],
    ]);
  });

  it('go to at least one peer per round, even if the view exceeds the budget', () => {
    expect(rounds(5, [['a', 'b', 'c'], []])).toEqual([['a'], ['b']]);
  });

  it('are not sent to a peer whose digest equals the current one', () => {
    expect(rounds(20, [['a', 'b']], OWN.digest)).toEqual([[]]);
  });

  it('skip peers that have disconnected, however many there are', () => {
    const offers = new ViewOffers(500, 10);
    for (let index = 0; index < 10_000; index += 1) {
      offers.want(0, `gone${index}` as NodeId, 'another');
    }
    offers.want(0, 'a' as NodeId, 'another');
    expect(offers.next(0, OWN, (id) => id === 'a')).toBe('a');
    offers.want(0, 'b' as NodeId, 'another');
    offers.drop('b' as NodeId);
    expect(offers.next(500, OWN, everybodyIsHere)).toBe(null);
  });
});
