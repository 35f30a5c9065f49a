/** Delays messages between entities. Those from one sender to one receiver keep their order. */
import { readMessage } from '../../durable/record/message.ts';
import { isFeedKind } from '../../durable/record/transition-entry.ts';
import type { SentRow, WriteRequest } from '../../durable/store/entity-store.ts';
import { fieldsOf } from '../../fields.ts';
import type { Agenda } from './agenda.ts';
import { type Choices, fault } from './choices.ts';
import { decodeEvent } from './stored-entities.ts';

export interface MessageHost {
  readonly agenda: Agenda;
  readonly choices: Choices;
  readonly trace: string[];
  deliver(rows: readonly SentRow[]): Promise<void>;
}

export class Messages {
  /** The delayed messages, by sender and receiver. */
  readonly #delayed = new Map<string, SentRow[]>();
  readonly #host: MessageHost;

  constructor(host: MessageHost) {
    this.#host = host;
  }

  get fingerprint(): unknown {
    return [...this.#delayed].map(([route, rows]) => [route, rows.map(contentOf)]);
  }

  /**
   * Decides which messages of a write are delayed. Returns the others, and a function to call once
   * the write is stored.
   */
  divert({ kind, key, sent = [] }: WriteRequest): { sent: SentRow[]; commit(): void } {
    const diverted = new Map<string, SentRow[]>();
    const prompt = sent.filter((row) => {
      if (isFeedKind(row.kind) || (row.kind === kind && row.key === key)) return true;
      const route = `from ${kind}/${key} to ${row.kind}/${row.key}`;
      const isBehind = this.#delayed.has(route) || diverted.has(route);
      if (!isBehind && !this.#host.choices.choose([fault(`delay ${route}`)])) return true;
      diverted.set(route, [...(diverted.get(route) ?? []), row]);
      return false;
    });
    const commit = () => {
      for (const [route, rows] of diverted) for (const row of rows) this.#delay(route, row);
    };
    return { sent: prompt, commit };
  }

  #delay(route: string, row: SentRow): void {
    const waiting = this.#delayed.get(route);
    if (waiting) {
      waiting.push(row);
      return;
    }
    const name = `${fieldsOf(contentOf(row)).type} ${route}`;
    this.#host.trace.push(`! ${name} is delayed`);
    const rows = [row];
    this.#delayed.set(route, rows);
    const run = () => {
      this.#delayed.delete(route);
      return this.#host.deliver(rows);
    };
    this.#host.agenda.late.push({ name: `${name} arrives`, run });
  }
}

function contentOf({ body }: SentRow): unknown {
  const message = readMessage(body);
  if (message.type !== 'answer') return decodeEvent(message.event);
  return { type: 'the reply', id: message.id, answer: message.answer };
}
