/**
 * Injects delays into the messages between entities. Messages from one sender to one receiver keep
 * their order.
 */
import { isFeedKind } from '../../../durable/record/transition-entry.ts';
import type { SentRow, WriteRequest } from '../../../durable/store/entity-store.ts';
import type { Agenda } from './agenda.ts';
import type { Choices } from './choices.ts';
import { contentOf } from './decode.ts';
import { entryOf, type TraceEntry } from './trace.ts';

export interface MessageHost {
  readonly agenda: Agenda;
  readonly choices: Choices;
  readonly trace: TraceEntry[];
  normalize(text: string): string;
  deliver(rows: readonly SentRow[]): Promise<void>;
}

interface Route {
  readonly from: string;
  readonly to: string;
  readonly name: string;
}

export class Messages {
  /** The delayed messages, by the name of their route. */
  readonly #delayed = new Map<string, SentRow[]>();
  readonly #host: MessageHost;

  constructor(host: MessageHost) {
    this.#host = host;
  }

  get fingerprint(): unknown {
    return [...this.#delayed].map(([route, rows]) => [
      route,
      rows.map(({ body }) => contentOf(body).key),
    ]);
  }

  /**
   * Decides which messages of a write are delayed. Returns the others, and a function to call once
   * the write is stored.
   */
  divert({ kind, key, sent = [] }: WriteRequest): { sent: SentRow[]; commit(): void } {
    const { choices, normalize } = this.#host;
    const diverted: [Route, SentRow][] = [];
    const prompt = sent.filter((row) => {
      if (isFeedKind(row.kind) || (row.kind === kind && row.key === key)) return true;
      const [from, to] = [normalize(`${kind}/${key}`), normalize(`${row.kind}/${row.key}`)];
      const route = { from, to, name: `from ${from} to ${to}` };
      const isBehind = this.#delayed.has(route.name) || diverted.some(([each]) => each.to === to);
      const name = `${contentOf(row.body).name} ${route.name} is delayed`;
      const delay = { label: `delay ${route.name}`, name, cost: 'fault' } as const;
      if (!isBehind && !choices.choose(() => [delay])) return true;
      diverted.push([route, row]);
      return false;
    });
    const commit = () => {
      for (const [route, row] of diverted) this.#delay(route, row);
    };
    return { sent: prompt, commit };
  }

  #delay(route: Route, row: SentRow): void {
    const waiting = this.#delayed.get(route.name);
    if (waiting) {
      waiting.push(row);
      return;
    }
    const name = `${contentOf(row.body).name} ${route.name}`;
    this.#host.trace.push(entryOf('delivery', `${name} is delayed`, route, 'fault'));
    const rows = [row];
    this.#delayed.set(route.name, rows);
    const run = () => {
      this.#delayed.delete(route.name);
      return this.#host.deliver(rows);
    };
    this.#host.agenda.late.push({ ...route, type: 'delivery', name: `${name} arrives`, run });
  }
}
