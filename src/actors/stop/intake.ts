/**
 * What a stopping node tells its peers. From the notice `stopping` on, it refuses their asks. A
 * peer answers with a marker behind the one-way messages that it has queued, so that those arrive.
 */
import type { DataPlaneHost } from '../../node/session/data-plane.ts';
import { SYSTEM_ACTOR } from '../../wire/data.ts';
import type { Association } from '../association/association.ts';
import type { ReplyTo } from '../association/reply-to.ts';
import { NodePart, type PartHost, type SendHandlers } from '../association/system.ts';
import type { Directory } from '../names/directory.ts';
import { type Drain, POLL_MS } from './drain.ts';
import { ASKS, callSources, type OpenWork, type WorkSource } from './work-source.ts';

/**
 * A peer with queued messages keeps sending, so one that is silent for a second has none, or is
 * frozen, and must not use up the time of the hooks. Polls are counted, and not time, so that a
 * pause of this process is no silence.
 */
const SILENT_POLLS = 1_000 / POLL_MS;

export interface IntakeHost extends Pick<PartHost, 'retryQueue'> {
  readonly host: Pick<DataPlaneHost, 'isSuspect' | 'lastReceivedAt'>;
  readonly directory: Directory;
  readonly drain: Drain;
  readonly hasActors: boolean;
  readonly hasActorsBesidesReplicas: boolean;
  readonly loopback: Association;
  isLinked(association: Association): boolean;
}

export class Intake extends NodePart<IntakeHost> {
  readonly #associations = new Set<Association>();
  /** The peers whose marker has not arrived. */
  readonly #unmarked = new Map<Association, { heardAt: number | undefined; silentPolls: number }>();
  #isRefusing = false;

  readonly sends = {
    stopping: ([lastAsk, wantsMarker], from) => {
      if (typeof lastAsk === 'number') from.peerStopping(lastAsk);
      if (wantsMarker === true) this.node.retryQueue.sendToSystem(from, ['stopping.marker']);
    },
    'stopping.marker': (_, from) => void this.#unmarked.delete(from),
  } satisfies SendHandlers;

  readonly #calls = callSources(ASKS, () => this.openAsks());
  readonly sources: readonly WorkSource[] = [
    ...this.#calls,
    {
      // The asks that were accepted during the stop have an end only once further ones are refused.
      stage: 'work',
      count: () => (this.#isRefusing ? this.#receivedAsks().length : 0),
      refuse: () => {
        this.#isRefusing = true;
        this.node.directory.listsReplicas = false;
        this.node.directory.leaveGroups();
        for (const association of this.#associations) this.#refuse(association);
      },
    },
    {
      stage: 'work',
      name: 'nodes whose queued messages have not all arrived',
      poll: () => {
        for (const [{ nodeId }, peer] of this.#unmarked) {
          const heardAt = this.node.host.lastReceivedAt(nodeId);
          peer.silentPolls = heardAt === peer.heardAt ? peer.silentPolls + 1 : 0;
          peer.heardAt = heardAt;
        }
      },
      count: () => [...this.#unmarked.values()].filter(isSending).length,
    },
    // The messages of this node to itself need no marker.
    { stage: 'work', isAwaited: () => this.node.hasActors && !this.node.loopback.outbox?.isEmpty },
    {
      stage: 'replies',
      // The replies to further asks would follow the goodbye.
      begin: () => {
        for (const association of this.#associations) association.stopAsking();
      },
      cutOff: () => {
        for (const ask of this.#receivedAsks()) ask.fail('stopped', 'maybe');
      },
    },
  ];

  /** Whether an ask that the stop has waited for is still open. */
  get hasLateAsks(): boolean {
    return this.#calls[0].count() + this.#receivedAsks().length > 0;
  }

  met(association: Association): void {
    this.#associations.add(association);
    if (this.#isRefusing) this.#refuse(association);
  }

  lost(association: Association): void {
    this.#associations.delete(association);
    this.#unmarked.delete(association);
  }

  resync(association: Association): void {
    if (this.#unmarked.has(association)) this.#refuse(association);
  }

  /** The pending asks to and from actors. Those of the system actor are internal to chartmesh. */
  openAsks(): OpenWork[] {
    const sent = [...this.#associations].flatMap(({ pending }) =>
      pending
        .all(({ target }) => target !== SYSTEM_ACTOR)
        .map((ask) => () => pending.get(ask) !== undefined),
    );
    return [...sent, ...this.#receivedAsks().map((replyTo) => () => !replyTo.isDone)];
  }

  /** The open asks of other nodes. An ask of this node to itself counts as a sent one. */
  #receivedAsks(): ReplyTo[] {
    return [...this.#associations]
      .filter((association) => association !== this.node.loopback)
      .flatMap(({ incomingAsks }) => [...incomingAsks.open.values()])
      .filter(({ by }) => by !== SYSTEM_ACTOR);
  }

  #refuse(association: Association): void {
    const { drain, hasActors, hasActorsBesidesReplicas, host, loopback, retryQueue } = this.node;
    if (drain.isClosed) association.stopAsking();
    if (association === loopback) return;
    const lastAsk = association.refuseAsks();
    // Without this check, a guest would open a connection just for the notice.
    if (!hasActors || !this.node.isLinked(association)) return;
    // Until 2.0.0 is gone: it sends no marker.
    const wantsMarker = hasActorsBesidesReplicas && association.wire >= 3 && drain.leftMs > 0;
    const heardAt = host.lastReceivedAt(association.nodeId);
    const silentPolls = host.isSuspect(association.nodeId) ? SILENT_POLLS : 0;
    if (wantsMarker) this.#unmarked.set(association, { heardAt, silentPolls });
    retryQueue.sendToSystem(association, ['stopping', lastAsk, wantsMarker]);
  }
}

function isSending({ silentPolls }: { readonly silentPolls: number }): boolean {
  return silentPolls < SILENT_POLLS;
}
