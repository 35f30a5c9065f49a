import { type ActionArgs, createActor } from 'xstate';
import { lasting } from '../../src/machines/lasting.ts';
import {
  type PeerContext,
  type PeerEmitted,
  type PeerEvent,
  type PeerInput,
  peerMachine,
} from '../../src/machines/peer.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';
import { leafOf } from './event-table.ts';

export type PeerArgs = ActionArgs<PeerContext, PeerEvent, PeerEvent>;

export const PEER: PeerInput = {
  peer: NodeId.parse('b@10.0.0.2:4370'),
  silenceLimitMs: 3_000,
  greetTimeoutMs: 500,
  backoff: (attempt) => 100 * 2 ** attempt,
};

/** A peer chart on its own clock. Its dials only record when they start and end. */
export function startPeer() {
  const clock = new TestClock();
  const dials = { startedAtMs: [] as number[], open: 0, peers: new Set<string>() };
  const closed: number[] = [];
  const emitted: PeerEmitted[] = [];
  const errors: unknown[] = [];
  const dial = lasting(({ context }: PeerArgs) => {
    dials.startedAtMs.push(clock.now());
    dials.peers.add(context.peer);
    dials.open += 1;
    return () => {
      dials.open -= 1;
    };
  });
  const machine = peerMachine.provide({
    actions: {
      beginDial: dial.begin,
      endDial: dial.end,
      closeHeld: ({ context }) => {
        if (context.session !== null) closed.push(context.session);
      },
    },
  });
  const peer = createActor(machine, { clock, input: PEER });
  peer.on('*', (event) => emitted.push(event));
  peer.subscribe({ error: (error) => errors.push(error) });
  peer.start();
  const send = (...events: readonly PeerEvent[]) => {
    for (const event of events) peer.send(event);
  };
  const state = () => leafOf(peer.getSnapshot().value);
  const context = () => peer.getSnapshot().context;
  return { peer, clock, dials, closed, emitted, errors, send, state, context };
}
