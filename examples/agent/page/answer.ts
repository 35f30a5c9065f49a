/** Turns the rows and reports of one turn into the chunks from which `useChat` builds a message. */
import type { UIMessageChunk } from 'ai';
import { callsOf, type Row, resultsOf, textOf } from '../messages.ts';

type Chunks = Generator<UIMessageChunk>;

export class Answer {
  /** The positions whose rows are shown. The page has the question already. */
  readonly #shown = new Set([0]);
  /** The status that each running tool shows, by its position. */
  readonly #statuses = new Map<number, string>();
  /** The text of the model's present message; undefined between its messages. */
  #text: string | undefined;

  /** Parallel tools save their results in any order. */
  get firstMissing(): number {
    let position = 0;
    while (this.#shown.has(position)) position += 1;
    return position;
  }

  *addRow({ position, message }: Row): Chunks {
    if (this.#shown.has(position)) return;
    for (const result of resultsOf(message)) yield { type: 'tool-output-available', ...result };
    if (message.role === 'assistant') {
      yield* this.setDraft(position, textOf(message));
      yield { type: 'text-end', id: 'text' };
      for (const { toolCallId, toolName, input } of callsOf(message)) {
        yield { type: 'tool-input-available', toolCallId, toolName, input, dynamic: true };
      }
      yield { type: 'finish-step' };
      this.#text = undefined;
    }
    this.#shown.add(position);
  }

  /** A report has the whole text so far. After a retry, it does not continue what is shown. */
  *setDraft(position: number, text: string): Chunks {
    if (this.#shown.has(position)) return;
    if (this.#text === undefined || !text.startsWith(this.#text)) {
      yield { type: this.#text === undefined ? 'start-step' : 'reset-step' };
      yield { type: 'text-start', id: 'text' };
      this.#text = '';
    }
    const delta = text.slice(this.#text.length);
    this.#text = text;
    if (delta !== '') yield { type: 'text-delta', id: 'text', delta };
  }

  *setStatus(position: number, toolCallId: string, status: string): Chunks {
    if (this.#shown.has(position) || this.#statuses.get(position) === status) return;
    this.#statuses.set(position, status);
    yield { type: 'tool-output-available', toolCallId, output: status, preliminary: true };
  }
}
