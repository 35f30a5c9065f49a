/**
 * Asks every connected node whether this node is the only one that claims the singleton. Two
 * candidates that are both connected to some node, such as their seed, cannot both win: that node
 * knows both claims before it answers the second candidate.
 */
import * as v from 'valibot';
import { MOVES } from '../../limits/moves.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { pause } from '../../support/timers.ts';
import type { Association } from '../association/association.ts';
import type { SavedState } from '../moving/state-codec.ts';
import type { SingletonHost } from './singleton-host.ts';

const TIMEOUT_MS = 1_000;

const BALLOT = v.object({
  claimants: v.array(v.string()),
  holder: v.nullable(v.string()),
  state: v.nullable(
    v.object({
      bytes: v.custom<Uint8Array>((value) => value instanceof Uint8Array),
      ageMs: v.pipe(v.number(), v.finite(), v.minValue(0)),
    }),
  ),
});

export interface Verdict {
  /** Why this node must not start the actor. */
  readonly objection?: string | undefined;
  /** The state of the former holder. */
  readonly state?: SavedState | undefined;
}

/** Never rejects. */
export async function vote(
  node: SingletonHost,
  name: string,
  candidates: readonly NodeId[],
): Promise<Verdict> {
  const peers = [...node.linked()].filter(
    ({ isGuest, nodeId }) => !isGuest && !node.host.isSuspect(nodeId),
  );
  const ask = async (voter: Association): Promise<Verdict> => {
    const verdict = await verdictOf(node, name, voter).catch(() => null);
    // A missing answer is an objection only if the voter is a candidate. Any other node may
    // abstain, for example because it is frozen.
    return (
      verdict ??
      (candidates.includes(voter.nodeId) ? { objection: `${voter.nodeId} does not answer` } : {})
    );
  };
  // This node votes last, so that it counts the claims of nodes that have connected meanwhile.
  const verdicts = [...(await Promise.all(peers.map(ask))), await ask(node.loopback)];
  const [state] = verdicts
    .flatMap((each) => each.state ?? [])
    .sort((a, b) => b.savedAt - a.savedAt);
  return verdicts.find(({ objection }) => objection) ?? { state };
}

async function verdictOf(
  { ports: { clock }, self }: SingletonHost,
  name: string,
  voter: Association,
): Promise<Verdict | null> {
  const deadline = clock.now() + TIMEOUT_MS;
  for (let timeoutMs = TIMEOUT_MS; timeoutMs > 0; timeoutMs = deadline - clock.now()) {
    const { claimants, holder, state } = v.parse(
      BALLOT,
      await voter.askSystem(['singleton.vote', name], { timeoutMs }),
    );
    const rival = holder ?? claimants.find((nodeId) => nodeId !== self.id);
    if (rival !== undefined) return { objection: `${voter.nodeId} sees it on ${rival}` };
    if (claimants.length > 0)
      return state ? { state: { bytes: state.bytes, savedAt: clock.now() - state.ageMs } } : {};
    // The announcement of this node's claim has not arrived there yet.
    await pause(clock, MOVES.pollMs);
  }
  return null;
}
