/**
 * A `ChatTransport` that follows a chat entity. It ignores the SDK's `abortSignal`, which also
 * fires when a component unmounts: leaving the page must not stop an answer. Send `stop` for that.
 */
import type { ChatTransport, UIMessage, UIMessageChunk } from 'ai';
import type { Client } from 'chartmesh/client';
import type { Api } from '../api.ts';
import { Answer } from './answer.ts';
import type { LoadRows } from './rows.ts';

export const chatOf = (client: Client<NonNullable<Api['~kinds']>>, key: string) =>
  client.entity('chats', key);

export type Chat = ReturnType<typeof chatOf>;

type Sending = Parameters<ChatTransport<UIMessage>['sendMessages']>[0];

export class EntityTransport implements ChatTransport<UIMessage> {
  readonly resumeStreamIsReplay = true;
  /** The newest turn whose question the page has. `resumeStream` replays its answer. */
  turn = 0;
  readonly #chat: Chat;
  readonly #load: LoadRows;

  constructor(chat: Chat, load: LoadRows) {
    this.#chat = chat;
    this.#load = load;
  }

  async sendMessages({ trigger, messageId, messages }: Sending) {
    const message = messages.at(-1);
    const [part, ...more] = message?.parts ?? [];
    const isNew = trigger === 'submit-message' && messageId === undefined;
    if (!isNew || !message || part?.type !== 'text' || more.length > 0) {
      throw new Error('This chat takes only new messages of text: no files, edits or regeneration');
    }
    const turn = await this.#chat.ask({ type: 'say', text: part.text }, { once: message.id });
    if (turn === undefined) throw new Error('The chat has been deleted');
    this.turn = turn;
    return follow(this.#chat, this.#load, turn);
  }

  async reconnectToStream() {
    return this.turn === 0 ? null : follow(this.#chat, this.#load, this.turn);
  }
}

function follow(chat: Chat, load: LoadRows, turn: number): ReadableStream<UIMessageChunk> {
  const cancelled = new AbortController();
  const chunks = chunksOf(statesOf(chat, cancelled.signal), load, turn);
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (cancelled.signal.aborted) return;
      if (done) controller.close();
      else controller.enqueue(value);
    },
    async cancel() {
      cancelled.abort();
      await chunks.return(undefined);
    },
  });
}

async function* chunksOf(
  states: ReturnType<typeof statesOf>,
  load: LoadRows,
  turn: number,
): AsyncGenerator<UIMessageChunk> {
  const answer = new Answer();
  let loadedAt = '';
  yield { type: 'start', messageId: `answer-${turn}` };
  for await (const { status, value, context, progress } of states) {
    if (status === 'missing') throw new Error('The chat has been deleted');
    if (!context || context.turn < turn) continue;
    // A step saves its row before the machine moves on, so only a transition can mean new rows.
    const stage = JSON.stringify([value, context.turn, context.position, context.calls]);
    if (stage !== loadedAt) {
      const rows = await load({ turn, position: answer.firstMissing }, turn);
      for (const row of rows) yield* answer.addRow(row);
      loadedAt = stage;
    }
    if (context.turn > turn || value === 'idle') break;
    if (progress.think !== undefined) yield* answer.setDraft(context.position, progress.think);
    for (const { id, position, toolCallId } of context.calls) {
      const report = progress.tool?.find((each) => each.id === id);
      if (report) yield* answer.setStatus(position, toolCallId, report.progress);
    }
  }
  yield { type: 'finish' };
}

/** Yields the newest state each time that it has changed. A slow reader skips states. */
async function* statesOf(chat: Chat, signal: AbortSignal) {
  let wake = () => {};
  const subscription = chat.subscribe(() => wake());
  signal.addEventListener('abort', () => wake());
  try {
    while (!signal.aborted) {
      const changed = new Promise<void>((resolve) => {
        wake = resolve;
      });
      yield chat.getSnapshot();
      await changed;
    }
  } finally {
    subscription.unsubscribe();
  }
}
