import { expect, test, vi } from 'vitest';
import { StateSubscriptions } from '../../../src/actors/refs/state-subscriptions.ts';
import { AskError } from '../../../src/errors/actors.ts';
import { flush } from '../../api/virtual-nodes.ts';
import { NarrowPeer } from '../narrow-peer.ts';

test.each([
  ['takes it when it is asked anew', () => Promise.resolve(true)],
  ['knows it already', () => Promise.reject(new AskError('x', 'failed', 'no'))],
])(
  'a state subscription that is resent after message loss survives the timeout of its first request, if the node of the actor %s',
  async (_, again) => {
    const { association, clock } = new NarrowPeer();
    const subscriptions = new StateSubscriptions(clock, () => false);
    let giveUp = (_: Error) => {};
    const first = new Promise<never>((_, reject) => {
      giveUp = reject;
    });
    vi.spyOn(association, 'ask').mockReturnValueOnce(first).mockImplementationOnce(again);
    const errors: unknown[] = [];
    const sink = {
      next: () => {},
      complete: () => {},
      error: (error: unknown) => errors.push(error),
    };
    subscriptions.subscribe(association, 7, sink);
    subscriptions.resync(association);
    await flush();
    giveUp(new AskError('x', 'timeout', 'maybe'));
    await flush();
    expect(errors).toEqual([]);
  },
);

test('while the outbox is full, several states from a peer queue only one acknowledgement (`observe.more`)', () => {
  const peer = new NarrowPeer();
  const { association, clock } = peer;
  const subscriptions = new StateSubscriptions(clock, () => false);
  const states: unknown[] = [];
  const sink = {
    next: (state: unknown) => states.push(state),
    complete: () => {},
    error: () => {},
  };
  subscriptions.subscribe(association, 7, sink);
  peer.room = 0;
  for (const state of [1, 2, 3]) subscriptions.sends.observed([1, state], association);
  clock.advance(1_000);
  peer.room = 10;
  clock.advance(1_000);
  expect(states).toEqual([1, 2, 3]);
  expect(peer.heard).toEqual([['observe.more', 1]]);
});
