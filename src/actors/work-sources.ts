/** The work of a node's actors and replicas, for its stop. */
import type { DataPlaneHost } from '../node/session/data-plane.ts';
import { sumOf } from '../support/sum-of.ts';
import type { ActorTable, LocalActor } from './association/actor-table.ts';
import type { ManagedNode } from './management.ts';
import type { Terminations } from './running/terminations.ts';
import { halfClosingMs } from './stop/deadlines.ts';
import type { Drain } from './stop/drain.ts';
import type { Intake } from './stop/intake.ts';
import {
  ASKS,
  hasOpen,
  type OpenWork,
  openAt,
  SENDS,
  type WorkSource,
} from './stop/work-source.ts';
import type { Streams } from './streams/streams.ts';

interface ActorWork extends Pick<ManagedNode, 'replicas'> {
  readonly drain: Drain;
  readonly host: Pick<DataPlaneHost, 'warn'>;
  readonly intake: Intake;
  readonly mailboxes: { readonly sendCount: number };
  readonly self: { readonly id: string };
  readonly singletons: Record<'openAsks' | 'waiting', ReadonlySet<unknown>>;
  readonly streams: Streams;
  readonly table: ActorTable;
  readonly terminations: Terminations;
}

export function actorSources(node: ActorWork): WorkSource[] {
  const { mailboxes, replicas, streams, table } = node;
  const { openAsks, waiting } = node.singletons;
  const sends = (actor: LocalActor) => actor.unfinishedSends?.() ?? 0;
  const toSingletons = openAt('work', () => [...openAsks].map((ask) => () => openAsks.has(ask)));
  let busy: OpenWork[] = [];
  return [
    {
      stage: 'work',
      name: SENDS,
      count: () =>
        [...table.values()].reduce((sum, each) => sum + sends(each), mailboxes.sendCount),
      isAwaited() {
        // Search all actors again only once those of the last search have finished.
        if (mailboxes.sendCount > 0 || hasOpen(busy)) return true;
        busy = [...table.values()].filter(sends).map((actor) => () => sends(actor) > 0);
        return busy.length > 0;
      },
      beforeHooks: () => [...table.values()].flatMap((actor) => actor.markSends?.() ?? []),
    },
    // An ask belongs to no association while it waits for a node to run its singleton.
    { ...toSingletons, name: ASKS, count: () => Math.min(waiting.size, toSingletons.count()) },
    {
      // The calls and streams of services are counted as asks.
      stage: 'work',
      begin() {
        for (const replica of replicas.values()) replica.beginStop();
      },
      notes() {
        const names = [...replicas].flatMap(([name, one]) =>
          one.report().running > 0 ? name : [],
        );
        const open = streams.openCount > 0 ? [`open streams: ${streams.openCount}`] : [];
        return names.length > 0
          ? [...open, `services with running calls: ${names.join(', ')}`]
          : open;
      },
      cutOff() {
        for (const replica of replicas.values()) replica.handBack();
        streams.cutOff();
      },
    },
    ...hooks(node),
  ];
}

function hooks({ drain, host, intake, self, terminations }: ActorWork): WorkSource[] {
  let dropAt = Infinity;
  const begin = () => {
    // A mailbox that outlasts the limit is dropped in time for the last part of the hooks' time.
    dropAt = drain.elapsedMs + drain.leftMs + halfClosingMs(drain.plan.limitMs);
    terminations.shutDownAll(intake.hasLateAsks);
  };
  const poll = () => {
    if (drain.elapsedMs < dropAt) return;
    dropAt = Infinity;
    terminations.shutDownAll(true);
  };
  const cutOff = () => {
    // The messages of this node, such as a server's own ticks, are no surprise to its program.
    const late = [...terminations.lateSends].filter(([from]) => from !== self.id);
    if (late.length === 0) return;
    const message =
      `sent messages that have reached a server after its \`terminate\` was due are dead letters: ${sumOf(late, ([, count]) => count)}. ` +
      'Send to the members of a group, which a stopping actor leaves at once, or use `ask`';
    host.warn([{ code: 'CHARTMESH_DRAIN_TIMEOUT', message }]);
  };
  const name = 'servers whose `terminate` has not finished';
  const count = () => terminations.size;
  return [
    { stage: 'terminate', name, begin, poll, cutOff, count, hasHooks: () => count() > 0 },
    {
      stage: 'terminate',
      name: ASKS,
      count: () => terminations.failedAsks,
      isAwaited: () => false,
    },
  ];
}
