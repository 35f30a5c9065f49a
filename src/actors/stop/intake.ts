/** The asks of a stopping node. With the notice `stopping`, it refuses those of its peers. */
import { SYSTEM_ACTOR } from '../../wire/data.ts';
import type { Association } from '../association/association.ts';
import type { ReplyTo } from '../association/reply-to.ts';
import { NodePart, type PartHost, type SendHandlers } from '../association/system.ts';
import type { Directory } from '../names/directory.ts';
import type { Drain } from './drain.ts';
import { ASKS, callSources, type OpenWork, type WorkSource } from './work-source.ts';

export interface IntakeHost extends Pick<PartHost, 'retryQueue'> {
  readonly directory: Directory;
  readonly drain: Drain;
  readonly hasActors: boolean;
  readonly loopback: Association;
  isLinked(association: Association): boolean;
}

export class Intake extends NodePart<IntakeHost> {
  readonly #associations = new Set<Association>();
  #isRefusing = false;

  readonly sends = {
    stopping: ([lastAsk], from) => {
      if (typeof lastAsk === 'number') from.peerStopping(lastAsk);
    },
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
    const { drain, hasActors, loopback, retryQueue } = this.node;
    if (drain.isClosed) association.stopAsking();
    if (association === loopback) return;
    const lastAsk = association.refuseAsks();
    // Without this check, a guest would open a connection just for the notice.
    if (hasActors && this.node.isLinked(association))
      retryQueue.sendToSystem(association, ['stopping', lastAsk]);
  }
}
