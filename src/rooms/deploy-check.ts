/**
 * Keeps a starting node from taking over rooms whose state its machine lacks, since the move would
 * lose them. A false refusal would block an emergency deploy, so in doubt the node starts.
 */
import { createHash } from 'node:crypto';
import * as v from 'valibot';
import type { StateValue } from 'xstate';
import type { Association } from '../actors/association/association.ts';
import { polled } from '../actors/moving/polled.ts';
import type { RoomChart } from '../actors/moving/room-charts.ts';
import { preview } from '../errors.ts';
import { ROOMS } from '../limits/rooms.ts';
import { coreOf, statesOf } from '../xstate/machines.ts';
import { versionOf } from './protocol.ts';
import type { RoomHost } from './room.ts';

/** It has no function text, so neither a hot fix nor a minifier changes it. */
const OUTLINE = v.object({ version: v.string(), states: v.array(v.string()) });
type Outline = v.InferOutput<typeof OUTLINE>;

const ANSWER = v.object({
  /** The hashes of the outlines that have served, as far as the peer knows. */
  served: v.pipe(v.array(v.string()), v.maxLength(ROOMS.maxOutlines)),
  /** Whether the asking node has all states of the peer, and the same version. */
  isCovered: v.optional(v.boolean()),
  /** A state that the asking node lacks, and in which the peer has a room. */
  lacked: v.optional(v.string()),
});
type Answer = v.InferOutput<typeof ANSWER>;

export class DeployCheck implements RoomChart {
  /** Why this node takes no rooms, or null. */
  refusal: string | null = null;
  readonly #host: RoomHost;
  readonly #outline: Outline;
  readonly #hash: string;
  /** Ordered from the oldest to the latest. */
  #served: readonly string[] = [];
  #isServing = false;
  #answered: (() => void) | null = null;
  /** The last answer of each peer, or null if it does not serve the kind. */
  readonly #answers = new WeakMap<Association, Answer | null>();
  readonly #asked = new WeakSet<Association>();

  constructor(host: RoomHost) {
    this.#host = host;
    const states = statesOf(coreOf(host.machine).root).map(([path]) => path);
    this.#outline = { version: versionOf(host.machine), states: states.sort() };
    this.#hash = createHash('sha256').update(JSON.stringify(this.#outline)).digest('base64url');
  }

  /** Resolves once this node may take rooms, or stops. Calls `refused` if it has to wait. */
  async pass(refused: () => void): Promise<void> {
    const { node, name } = this.#host;
    const { clock } = node.ports;
    const isStopping = () => node.isOver || node.drain.hasBegun;
    node.roomCharts.kinds.set(name, this);
    const isDecided = () => {
      for (const peer of this.#peers) if (!this.#answers.has(peer)) this.#ask(peer);
      return isStopping() || this.#isProven || this.#haveAllAnswered;
    };
    // Callers elsewhere may already wait, so the last answer does not wait for the next poll.
    const decided = Promise.withResolvers<void>();
    this.#answered = () => isDecided() && decided.resolve();
    await Promise.race([decided.promise, polled(isDecided, ROOMS.deployCheckMs, clock)]);
    this.#answered = null;
    this.refusal = this.#haveAllAnswered ? this.#objection : null;
    if (this.refusal !== null) {
      node.host.warn([{ code: 'CHARTMESH_CANNOT_MOVE', message: this.refusal }]);
      refused();
    }
    // The refusal ends when the rooms have left the state, or their nodes stop.
    while (this.refusal !== null && !isStopping()) {
      for (const peer of this.#peers) this.#ask(peer);
      await polled(isStopping, ROOMS.deployRecheckMs, clock);
      this.refusal = this.#objection;
    }
    this.refusal = null;
    this.#isServing = !isStopping();
    this.#learn([]);
  }

  /** A node that has started alone learns from its first peers which outlines have served. */
  met(peer: Association): void {
    if (!peer.isGuest) this.#ask(peer);
  }

  answer(outline: unknown): Answer {
    const served = [...this.#served];
    const own = this.#outline;
    if (!this.#isServing || !v.is(OUTLINE, outline) || outline.version !== own.version)
      return { served };
    const missing = new Set(own.states).difference(new Set(outline.states));
    if (missing.size === 0) return { served, isCovered: true };
    // A restart of all nodes erases the history. A machine that only lacks states may then be the
    // rollback of the deploy that added them.
    const mayRollBack =
      served.length === 1 && outline.states.length + missing.size === own.states.length;
    // A stopping node would lose all its rooms if it had no successor.
    if (mayRollBack || this.#host.node.drain.hasBegun) return { served };
    for (const { state } of this.#host.rooms.values()) {
      // A finished room moves without its machine.
      if (state?.status !== 'active') continue;
      const lacked = pathsIn(state.value as StateValue).find((path) => missing.has(path));
      if (lacked !== undefined) return { served, lacked: lacked.slice(1) };
    }
    return { served };
  }

  get #peers(): readonly Association[] {
    return [...this.#host.node.linked()].filter(({ isGuest }) => !isGuest);
  }

  get #haveAllAnswered(): boolean {
    return (
      this.#peers.every((peer) => this.#answers.has(peer)) && !this.#host.node.host.isJoining()
    );
  }

  /** True for a rollback, and for a machine that is as good as one that runs, such as a hot fix. */
  get #isProven(): boolean {
    // Until 2.0.0 is gone: it cannot say which machine it runs, so this may be the same one.
    const isCovered = (peer: Association) => peer.wire < 3 || this.#answers.get(peer)?.isCovered;
    return this.#served.includes(this.#hash) || this.#peers.some(isCovered);
  }

  get #objection(): string | null {
    const peer = this.#peers.find((each) => this.#answers.get(each)?.lacked !== undefined);
    if (!peer || this.#isProven) return null;
    return (
      `this node takes no rooms of ${preview(this.#host.name)}, because its machine lacks the state ${preview(this.#answers.get(peer)?.lacked)}, in which ${peer.nodeId} has a room. ` +
      "Keep that state, or change the machine's `version`, which ends all rooms on purpose. To lose only the rooms in missing states, stop the old nodes"
    );
  }

  #ask(peer: Association): void {
    // Until 2.0.0 is gone: it does not know the question.
    if (peer.wire < 3 || this.#asked.has(peer)) return;
    this.#asked.add(peer);
    const question = ['rooms.chart', this.#host.name, this.#outline] as const;
    // A late answer no longer delays the start, but a later rollback needs its history.
    peer.callSystem(question, ROOMS.deployAnswerMs, (answer) => {
      this.#asked.delete(peer);
      const isValid = v.is(ANSWER, answer);
      if (isValid || answer === null) this.#answers.set(peer, isValid ? answer : null);
      if (isValid) this.#learn(answer.served);
      if (this.#answers.has(peer)) this.#answered?.();
    });
  }

  #learn(served: readonly string[]): void {
    const all = new Set([...served, ...this.#served]);
    if (this.#isServing) {
      all.delete(this.#hash);
      all.add(this.#hash);
    }
    this.#served = [...all].slice(-ROOMS.maxOutlines);
  }
}

/** The paths of the active states, in the form of `statesOf`. */
function pathsIn(value: StateValue): readonly string[] {
  if (typeof value === 'string') return [`.${value}`];
  return Object.entries(value).flatMap(([key, inner = {}]) =>
    ['', ...pathsIn(inner)].map((path) => `.${key}${path}`),
  );
}
