/**
 * Tracks which callers are viewing a room or an entity (presence). Presence is kept as ordinary
 * machine state: leases in the context, which web handlers renew, and one delay that expires them.
 * So it moves with a room, is stored with an entity, and expires when a web process dies.
 */
import { type ActionFunction, type EventObject, enqueueActions } from 'xstate';
import { PRESENCE } from '../../limits/presence.ts';
import { PRESENCE_DELAY, SEPARATES_DEPARTURES } from '../../sharding/live/departures.ts';
import { PRESENCE_EVENT, TRACKS_PRESENCE } from '../../sharding/live/presence-event.ts';
import { now } from './now.ts';

/** The events of `trackPresence`. Add them to a machine's events. `by` is the id of a caller. */
export type PresenceEvent =
  | {
      readonly type: 'presence';
      /**
       * The id of the reporting handler. Without it, the event only makes the machine check for
       * handlers whose lease has expired.
       */
      readonly from?: string;
      /** All callers who are present through that handler. */
      readonly callers?: readonly string[];
      /** True if the handler is stopping, so that its callers must reconnect to another. */
      readonly isLast?: boolean;
    }
  | { readonly type: 'viewer.joined'; readonly by: string }
  | { readonly type: 'viewer.left'; readonly by: string };

type Report = Extract<PresenceEvent, { type: 'presence' }>;

interface Lease {
  /** The handler that renews the lease. Null for a grace period, which nobody renews. */
  readonly from: string | null;
  readonly callers: readonly string[];
  readonly until: number;
  readonly isExtended?: true;
}

interface Tracked {
  readonly online: readonly string[];
  readonly presence?: readonly Lease[];
}

/**
 * Returns the action for the event `presence`, at the root of a room's or an entity's machine. It
 * keeps `context.online` up to date with the ids of the callers for whom the rule `present` of
 * `expose` passes, in their order of arrival. After updating that list, it raises `viewer.left` and
 * `viewer.joined`, with the caller's id as `by`. A caller with several tabs counts once.
 *
 * The initial context must contain `online: []`. The action keeps its own bookkeeping in
 * `context.presence`, which a `view` should not show. The machine must never modify these two
 * fields, not even when it resets its context for a new game.
 *
 * See `docs/reference/machines.md` for the time until a caller counts as having left, and for
 * errors in these events.
 *
 * @example
 * ```ts
 * import { type PresenceEvent, trackPresence } from 'chartmesh/machine';
 * import { setup } from 'xstate';
 *
 * export const table = setup({
 *   types: { context: {} as { online: string[] }, events: {} as PresenceEvent },
 * }).createMachine({
 *   context: { online: [] },
 *   on: { presence: { actions: trackPresence() } },
 *   initial: 'playing',
 *   states: {
 *     playing: { on: { 'viewer.left': 'paused' } },
 *     paused: { on: { 'viewer.joined': 'playing' } },
 *   },
 * });
 * ```
 */
export function trackPresence<
  TContext extends { readonly online: readonly string[] },
  TExpressionEvent extends EventObject,
  TEvent extends EventObject,
>(): ActionFunction<
  TContext,
  TExpressionEvent,
  TEvent,
  undefined,
  never,
  never,
  never,
  never,
  never
>;
export function trackPresence(): unknown {
  const action = enqueueActions<Tracked, Report, undefined, PresenceEvent>(
    ({ context, event, enqueue, self }) => {
      check(context, event);
      const at = now(self);
      const leases = (context.presence ?? []).map((lease) => extended(lease, at));
      const isSeparate = Reflect.has(self.system, SEPARATES_DEPARTURES);
      // Where departures are separate events (`isSeparate`), only the delay expires leases. An
      // error in handling `viewer.left` then cannot make a handler's report fail.
      const expires = !isSeparate || event.from === undefined;
      const presence = withReport(leases, event, at).filter(
        ({ callers, until }) => callers.length > 0 && (until > at || !expires),
      );
      const all = [...new Set(presence.flatMap(({ callers }) => callers))];
      const left = without(context.online, all);
      const joined = without(all, context.online);
      enqueue.assign({ presence, online: [...without(context.online, left), ...joined] });
      // If a lease is already overdue, keep the existing delay. Replacing it would reset the count
      // of that delay's retries.
      const delay = Math.min(...presence.map(({ until }) => until)) - at;
      if (delay > 0) {
        enqueue.cancel(PRESENCE_DELAY);
        if (presence.length > 0)
          enqueue.raise({ type: PRESENCE_EVENT }, { id: PRESENCE_DELAY, delay });
      }
      for (const by of left) {
        if (isSeparate) enqueue.sendTo(self, { type: 'viewer.left', by });
        else enqueue.raise({ type: 'viewer.left', by });
      }
      for (const by of joined) enqueue.raise({ type: 'viewer.joined', by });
    },
  );
  return Object.assign(action, { [TRACKS_PRESENCE]: true });
}

function check({ online, presence = [] }: Tracked, event: Report): void {
  if (!Array.isArray(online) || !Array.isArray(presence)) {
    throw new TypeError(
      'trackPresence() needs a context with `online: []` and without a `presence` field of your own',
    );
  }
  const { type, from = '', callers = [] } = event;
  const isReport =
    type === PRESENCE_EVENT &&
    Reflect.get(event, 'by') === undefined &&
    Array.isArray(callers) &&
    callers.length <= PRESENCE.maxCallers &&
    [from, ...callers].every((id) => typeof id === 'string');
  if (isReport) return;
  throw new TypeError(
    `trackPresence() handles only the event \`presence\` from a web handler, with at most ${PRESENCE.maxCallers} callers`,
  );
}

/**
 * Extends an expired lease once. The extension counts from the current time, because the machine
 * may have been unable to receive the reports that would have renewed the lease.
 */
function extended(lease: Lease, at: number): Lease {
  const { from, callers, until, isExtended } = lease;
  const isOverdue = at >= (from === null ? until + PRESENCE.lateMs : until);
  if (isExtended || !isOverdue) return lease;
  return { from: null, callers, until: at + PRESENCE.extensionMs, isExtended: true };
}

function withReport(leases: readonly Lease[], report: Report, at: number): readonly Lease[] {
  const { from, callers = [], isLast } = report;
  if (from === undefined) return leases;
  const gone = without(leases.find((lease) => lease.from === from)?.callers ?? [], callers);
  const reported = [...callers, ...gone];
  // A caller who has reconnected no longer needs an earlier grace period.
  const updated = (lease: Lease) =>
    lease.from === null ? { ...lease, callers: without(lease.callers, reported) } : lease;
  return [
    ...leases.filter((lease) => lease.from !== from).map(updated),
    { from: null, callers: gone, until: at + PRESENCE.graceMs },
    isLast
      ? { from: null, callers, until: at + PRESENCE.returnMs }
      : { from, callers, until: at + PRESENCE.leaseMs },
  ];
}

function without(ids: readonly string[], others: readonly string[]): string[] {
  const excluded = new Set(others);
  return ids.filter((id) => !excluded.has(id));
}
