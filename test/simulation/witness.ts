/**
 * Observes every node and checks its events against its guarantees.
 *
 * A violation is recorded, not thrown: an error thrown inside an observer would surface too late.
 */
import type { ClusterEvent } from '../../src/inspect/events.ts';
import type { ClusterStatus, NodeDownReason } from '../../src/membership/node-info.ts';
import { indexOf, type Member } from './member.ts';
import type { Scene } from './scene.ts';
import type { TappedLink } from './tapped-link.ts';
import { node } from './troubles.ts';
import { Verdicts } from './verdicts.ts';
import { Watch, type Word } from './watch.ts';
import type { Wiretap } from './wiretap.ts';

const MINUTE_MS = 60_000;
/** The number of ups and downs in a minute that are emitted without damping. */
const CALM_TRANSITIONS = 5;

const NEXT: Readonly<Record<ClusterStatus, readonly ClusterStatus[]>> = {
  stopped: ['starting'],
  starting: ['running', 'stopping', 'stopped'],
  running: ['stopping'],
  stopping: ['stopped'],
};

/** Events after which the lists of a node are audited. */
const MOVING: ReadonlySet<ClusterEvent['type']> = new Set([
  'session.opened',
  'session.closed',
  'node.up',
  'node.down',
  'node.held',
]);

export class Witness {
  readonly #scene: Scene;
  /**
   * For each peer, the number of `nodeUp` callbacks for sessions that ended while the node was
   * still starting. They are deferred until the node runs.
   */
  readonly #deferredUps = new WeakMap<Word, number>();
  readonly #verdicts: Verdicts;
  /**
   * Counts of `node.up` and `node.down`. All user callbacks follow from these, some of them later.
   */
  ups = 0;
  downs = 0;
  /** How often users were notified that a node has left gracefully. */
  goodbyes = 0;
  #changes = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#verdicts = new Verdicts(scene);
  }

  /** The number of nodeUp and nodeDown callbacks so far, on all nodes. */
  get changes(): number {
    return this.#changes;
  }

  /** The number of nodes whose application would get a nodeDown if node `id` left gracefully. */
  tellersOf(members: readonly Member[], id: string): number {
    const watches = members.flatMap(({ index }) => this.#scene.watchOf(index) ?? []);
    return watches.filter(({ words, isRunning }) => isRunning && words.get(id)?.isTold).length;
  }

  /** Called when a process starts. */
  watch(member: Member, tap: Wiretap): Watch {
    const watch = new Watch(member, tap);
    const { cluster } = watch;
    cluster.onStatusChange((status) => this.#moved(watch, status));
    cluster.events$.subscribe((event) => this.#event(watch, event));
    cluster.onNodeUp(({ id }) => this.#toldUp(watch, id));
    cluster.onNodeDown((id, reason) => this.#toldDown(watch, id, reason));
    if (this.#scene.plan.isStreamed) {
      cluster.connectedNodes$.subscribe((nodes) => {
        watch.streamed = nodes.map(({ id }) => id);
        watch.isDirty = true;
      });
    }
    return watch;
  }

  #moved(watch: Watch, status: ClusterStatus): void {
    const { forgetting, troubles, now } = this.#scene;
    const isLegal = NEXT[watch.status].includes(status);
    this.#demand(isLegal, watch, 'S1', `from ${watch.status} to ${status}`);
    watch.status = status;
    watch.statusAtMs = now();
    if (status === 'starting') {
      watch.bornAtMs = now();
      forgetting.born(watch.member.node.id);
    }
    watch.isDirty = true;
    if (status === 'running') troubles.end(node(watch.member.index), 'process', now());
    // The user gets no more notifications; sessions still end.
    if (status === 'stopping') for (const word of watch.words.values()) word.isTold = false;
    if (status !== 'stopped') return;
    watch.forget();
    forgetting.died(watch.member.node.id);
  }

  #event(watch: Watch, event: ClusterEvent): void {
    if (MOVING.has(event.type)) watch.isDirty = true;
    switch (event.type) {
      case 'session.opened':
        return this.#opened(watch, event);
      case 'session.closed':
        return this.#closed(watch, event);
      case 'node.up':
        return this.#up(watch, this.#word(watch, event.nodeId));
      case 'node.down':
        return this.#down(watch, this.#word(watch, event.nodeId), event.reason);
      case 'node.held':
        this.#word(watch, event.nodeId).heldUntilMs = this.#scene.now() + event.holdMs;
        return;
      case 'peer.suspect':
      case 'peer.fresh':
        this.#word(watch, event.nodeId).isSuspect = event.type === 'peer.suspect';
        return;
      case 'peer.unreachable':
        this.#word(watch, event.nodeId).redialByMs = null;
        return;
      case 'link.fault':
        this.#word(watch, event.nodeId).faultAtMs = this.#scene.now();
        return this.#verdicts.fault(watch, indexOf(event.nodeId));
      case 'health.changed':
        watch.scores.push({ atMs: this.#scene.now(), score: event.score });
        return this.#demand(event.score <= 8, watch, 'D3', `a health of ${event.score}`);
      case 'observer.failed':
        return this.#scene.note(watch.member, 'S2', `an observer failed: ${String(event.error)}`);
      case 'warning': {
        const isHarmless = event.code !== 'CHARTMESH_INTERNAL' && !event.code.endsWith('FAILED');
        return this.#demand(isHarmless, watch, 'S2', event.message);
      }
      case 'name.conflict':
        return this.#scene.note(watch.member, 'S3', `a conflict over ${event.nodeId}`);
      default:
        return;
    }
  }

  #opened(watch: Watch, event: ClusterEvent & { readonly type: 'session.opened' }): void {
    const { nodeId, uid, initiator } = event;
    const word = this.#word(watch, nodeId);
    const link = watch.tap.reading;
    this.#demand(indexOf(nodeId) < 99, watch, 'I1', `a session with a stranger, ${nodeId}`);
    this.#demand(word.uid === null, watch, 'I3', `two sessions with ${nodeId}`);
    // An accepted link is authenticated only by its first record.
    const isProven = link !== null && (initiator === 'local' || link.records > 0);
    this.#demand(isProven, watch, 'I1', `a session with ${nodeId} that nobody has confirmed`);
    if (initiator === 'local') this.#dialled(watch, word, uid, link);
    const isSameLife = !word.isUp || word.upUid === uid;
    this.#demand(
      isSameLife,
      watch,
      'I2',
      `another life of ${nodeId}, and no nodeDown of the first`,
    );
    this.#verdicts.admitted(watch, word);
    word.uid = uid;
    word.hungUid = null;
    word.link = link;
    // The last message of the handshake is authenticated too.
    if (link) link.heardAtMs = this.#scene.now();
    word.dialledAtMs = null;
    word.redialByMs = null;
  }

  /** I8: a disconnected run is not dialled again until a user asks for it. */
  #dialled(watch: Watch, word: Word, uid: string, link: TappedLink | null): void {
    const { dials } = this.#scene;
    dials.met(watch, word.id, link);
    if (word.hungUid !== uid) return;
    const isWanted = link !== null && dials.isAsked(watch.member.index, link.remote.host);
    this.#demand(isWanted, watch, 'I8', `dials ${word.id} again after a disconnect`);
  }

  #closed(watch: Watch, event: ClusterEvent & { readonly type: 'session.closed' }): void {
    const { nodeId, uid, cause } = event;
    const word = this.#word(watch, nodeId);
    const isForged = word.link?.forgedAtMs !== null;
    this.#demand(cause !== 'tampered' || isForged, watch, 'I7', `took ${nodeId} for a forger`);
    this.#demand(word.uid === uid, watch, 'I3', `closes what was not open: ${nodeId}`);
    word.uid = null;
    if (cause === 'hangup') word.hungUid = uid;
    if (cause !== 'replaced') return;
    word.replacedAtMs = this.#scene.now();
    if (word.link) word.link.replacedAtMs = word.replacedAtMs;
  }

  #up(watch: Watch, word: Word): void {
    this.#demand(word.uid !== null, watch, 'I1', `up without a session: ${word.id}`);
    this.#demand(!word.isUp, watch, 'I2', `up twice: ${word.id}`);
    this.ups += 1;
    const isHung = this.#scene.isHung(watch.member.index, word.index);
    this.#demand(!isHung, watch, 'I8', `up again after a disconnect: ${word.id}`);
    word.isUp = true;
    word.upUid = word.uid;
    word.upAtMs = this.#scene.now();
    word.isSuspect = false;
    word.heldUntilMs = null;
    if (!word.hasLeft) this.#flap(word);
  }

  #down(watch: Watch, word: Word, reason: NodeDownReason): void {
    this.#demand(word.isUp, watch, 'I2', `down without up: ${word.id}`);
    this.downs += 1;
    if (watch.status === 'starting' && word.heldUntilMs === null)
      this.#deferredUps.set(word, (this.#deferredUps.get(word) ?? 0) + 1);
    word.hasLeft = reason === 'graceful_shutdown';
    if (!word.hasLeft) this.#flap(word);
    this.#verdicts.down(watch, word, reason);
    this.#scene.dials.lost(watch, word, reason);
    word.isUp = false;
    word.isSuspect = false;
    word.heldUntilMs = null;
  }

  #flap(word: Word): void {
    const now = this.#scene.now();
    word.transitionsMs = [...word.transitionsMs.filter((at) => now - at < MINUTE_MS), now];
  }

  #toldUp(watch: Watch, id: string): void {
    this.#changes += 1;
    watch.isDirty = true;
    const now = this.#scene.now();
    const word = this.#word(watch, id);
    this.#demand(!word.isTold, watch, 'I2', `told nodeUp twice: ${id}`);
    const isEarly = word.heldUntilMs !== null && now < word.heldUntilMs - 0.001;
    const deferred = now === watch.statusAtMs ? (this.#deferredUps.get(word) ?? 0) : 0;
    this.#deferredUps.set(word, Math.max(0, deferred - 1));
    if (isEarly && deferred > 0) {
      word.isTold = true;
      return;
    }
    this.#demand(!isEarly, watch, 'D13', `told nodeUp of ${id} though it is held back`);
    const isHeld = word.heldUntilMs !== null || now === watch.statusAtMs;
    const isCalm = word.transitionsMs.length <= CALM_TRANSITIONS || isHeld || word.hasLeft;
    const isDamped = this.#scene.plan.flapDamping;
    this.#demand(isCalm || !isDamped, watch, 'D13', `${id} comes and goes, and is not held back`);
    word.isTold = true;
    word.heldUntilMs = null;
  }

  #toldDown(watch: Watch, id: string, reason: NodeDownReason): void {
    this.#changes += 1;
    if (reason === 'graceful_shutdown') this.goodbyes += 1;
    watch.isDirty = true;
    const word = this.#word(watch, id);
    this.#demand(word.isTold, watch, 'I2', `told nodeDown without nodeUp: ${id}`);
    word.isTold = false;
  }

  #word(watch: Watch, id: string): Word {
    return watch.word(id, indexOf(id));
  }

  #demand(holds: boolean, watch: Watch, rule: string, otherwise: string): void {
    if (!holds) this.#scene.note(watch.member, rule, otherwise);
  }
}
