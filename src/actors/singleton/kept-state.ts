/**
 * The saved state of a singleton that does not run: that of this node's stopped actor, or a copy
 * that came with a vote. It is kept until the singleton runs again, here or on another node. The
 * roster announces it, so that each vote waits for this node.
 */
import { MOVES } from '../../limits/moves.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Clock } from '../../ports.ts';
import type { SavedState } from '../moving/state-codec.ts';
import type { Roster } from './roster.ts';

export interface Keeper {
  readonly name: string;
  readonly roster: Roster;
  readonly clock: Clock;
  /** Reports the loss of the state. */
  lost(cause: string): void;
}

/** What decides whether a kept state still has a future. */
export interface Prospects {
  /** The node that runs the singleton. */
  readonly holder: NodeId | undefined;
  /** The connected candidates. Suspected ones count, since they may only be pausing. */
  readonly candidates: number;
  readonly minNodes: number;
  /** Whether further candidates may still connect before this node has stopped. */
  mayGainCandidates(): boolean;
}

export class KeptState {
  readonly #keeper: Keeper;
  #state: SavedState | undefined;
  readonly #sentTo = new Set<NodeId>();
  /** The nodes that have received it, and then announced that they keep it. */
  readonly #copiedTo = new Set<NodeId>();

  constructor(keeper: Keeper) {
    this.#keeper = keeper;
  }

  get isPresent(): boolean {
    return this.#state !== undefined;
  }

  /** Whether its next node is not overdue yet. */
  get isRecent(): boolean {
    return this.#ageMs < MOVES.unclaimedMs;
  }

  get #ageMs(): number {
    return this.#keeper.clock.now() - (this.#state?.savedAt ?? -Infinity);
  }

  /** Keeps the state, unless the present one is the same or a later one. */
  keep(state: SavedState): void {
    const present = this.#state;
    if (present && state.savedAt <= present.savedAt) return;
    if (!present || Buffer.compare(state.bytes, present.bytes) !== 0) this.#set(state);
  }

  /** Returns the state for a node that may win the vote. */
  copyFor(nodeId: NodeId): SavedState | undefined {
    if (this.#state) this.#sentTo.add(nodeId);
    return this.#state;
  }

  /** Returns the state for an actor that starts on this node. */
  take(): SavedState | undefined {
    const state = this.#state;
    this.#set(undefined);
    return state;
  }

  /** Drops the state if the singleton runs again, or if no node will take it over. */
  review({ holder, candidates, minNodes, mayGainCandidates }: Prospects): void {
    if (!this.#state) return;
    const { name, roster } = this.#keeper;
    for (const id of roster.nodesWith('state', name))
      if (this.#sentTo.has(id)) this.#copiedTo.add(id);
    const mayElect = candidates >= minNodes;
    const limitMs = mayElect ? MOVES.maxHoldMs : MOVES.unclaimedMs;
    if (holder && this.#sentTo.has(holder)) this.#set(undefined);
    else if (holder) this.drop(`${holder} runs it with another state`);
    else if (!mayElect && !mayGainCandidates()) {
      this.drop('too few candidates are left. Start the new node before you stop the old one');
    } else if (this.#ageMs >= limitMs) {
      const remedy = mayElect
        ? 'Check the links between nodes'
        : `This node reaches ${candidates} of the ${minNodes} that \`minNodes\` requires`;
      this.drop(`no candidate has taken over for ${limitMs} ms. ${remedy}`);
    }
  }

  drop(cause: string): void {
    const { name, roster } = this.#keeper;
    // A candidate that has a copy passes it on, or reports its loss.
    const isCopied = roster.nodesWith('candidate', name).some((id) => this.#copiedTo.has(id));
    const isLoss = this.isPresent && !isCopied;
    this.#set(undefined);
    if (isLoss) this.#keeper.lost(cause);
  }

  #set(state: SavedState | undefined): void {
    const { name, roster } = this.#keeper;
    const wasPresent = this.isPresent;
    this.#state = state;
    this.#sentTo.clear();
    this.#copiedTo.clear();
    if (this.isPresent !== wasPresent) roster.set('state', name, this.isPresent);
  }
}
