/** Remembers the events that indicate a misconfiguration, for `chartmesh doctor`. */
import type { Trouble } from '../../inspect/diagnosis.ts';
import type { ClusterEvent } from '../../inspect/events.ts';
import { NodeId } from '../../membership/node-id.ts';
import { isGuestId } from '../../membership/node-name.ts';
import type { Clock } from '../../ports.ts';
import { describe } from './log.ts';

/**
 * How long a problem is remembered. By default a refused node retries within this time, which
 * renews the entry.
 */
const RETENTION_MS = 120_000;
const MAX_TROUBLES = 64;

interface Noted extends Trouble {
  /** The expiry time, on the monotonic clock. */
  readonly until: number;
}

export class Troubles {
  readonly #clock: Pick<Clock, 'now'>;
  /** The troubles by event type and subject, oldest first. */
  readonly #noted = new Map<string, Noted>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  note(event: ClusterEvent): void {
    if (event.type === 'store.recovered') this.#noted.delete(`store.failed ${event.store}`);
    const subject = subjectOf(event);
    if (subject === null) return;
    const key = `${event.type} ${subject}`;
    this.#noted.delete(key);
    const [oldest] = this.#noted.keys();
    if (this.#noted.size >= MAX_TROUBLES && oldest !== undefined) this.#noted.delete(oldest);
    // A store failure is emitted once per outage, so keep it until `store.recovered`.
    const retentionMs = event.type === 'store.failed' ? Number.POSITIVE_INFINITY : RETENTION_MS;
    this.#noted.set(key, {
      type: event.type,
      reason: event.type === 'peer.refused' ? event.reason : null,
      text: describe(event),
      until: this.#clock.now() + retentionMs,
    });
  }

  list(): readonly Trouble[] {
    const now = this.#clock.now();
    const present = [...this.#noted.values()].filter(({ until }) => until > now);
    return present.map(({ type, reason, text }) => ({ type, reason, text }));
  }

  clear(): void {
    this.#noted.clear();
  }
}

/** The node or store that the event is about. Null if the event indicates no trouble. */
function subjectOf(event: ClusterEvent): string | null {
  switch (event.type) {
    case 'store.failed':
    case 'store.rewound':
      return event.store;
    case 'name.conflict':
    case 'address.unreachable':
      return event.nodeId;
    case 'peer.refused': {
      const { nodeId, reason } = event;
      // Skip guests: they get the error themselves, and may be a command with a misspelt option.
      const id = nodeId === null ? undefined : NodeId.tryParse(nodeId);
      if (id === undefined || isGuestId(id)) return null;
      // Skip a name conflict, because the event `name.conflict` already reports it.
      return reason === 'name_conflict' ? null : `${reason} ${id}`;
    }
    default:
      return null;
  }
}
