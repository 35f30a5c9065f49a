/** Stands in for a provider, so that the example needs no API key and no network. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LanguageModel, ModelMessage } from 'ai';
import { MockLanguageModelV4 } from 'ai/test';
import { resultsOf, textOf } from './messages.ts';

/** Yields pieces of text, and calls of tools. */
export type Script = (
  prompt: ModelMessage[],
  signal?: AbortSignal,
) => AsyncIterable<string | { toolName: string; input: object }>;

type Stream = Awaited<ReturnType<MockLanguageModelV4['doStream']>>['stream'];
type Part = Stream extends ReadableStream<infer TPart> ? TPart : never;

const USAGE = {
  inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 0, text: 0, reasoning: 0 },
};

export function mockModel(script: Script): LanguageModel {
  const model = new MockLanguageModelV4();
  // As an option of the constructor, `doStream` would keep each prompt in memory.
  model.doStream = async ({ prompt, abortSignal }) => {
    const parts = partsOf(script(prompt as ModelMessage[], abortSignal));
    const stream = new ReadableStream<Part>({
      async pull(controller) {
        const { done, value } = await parts.next();
        if (done) controller.close();
        else controller.enqueue(value);
      },
    });
    return { stream };
  };
  return model;
}

async function* partsOf(pieces: ReturnType<Script>): AsyncGenerator<Part> {
  let unified: 'stop' | 'tool-calls' = 'stop';
  yield { type: 'text-start', id: 'text' };
  for await (const piece of pieces) {
    if (typeof piece === 'string') {
      yield { type: 'text-delta', id: 'text', delta: piece };
      continue;
    }
    unified = 'tool-calls';
    const [toolCallId, input] = [crypto.randomUUID(), JSON.stringify(piece.input)];
    yield { type: 'tool-call', toolCallId, toolName: piece.toolName, input };
  }
  yield { type: 'text-end', id: 'text' };
  yield { type: 'finish', finishReason: { unified, raw: undefined }, usage: USAGE };
}

/** Searches two sources for any question, and offers a refund if the question has that word. */
export const demo: Script = async function* (prompt, signal) {
  async function* say(text: string) {
    for (const word of text.split(/(?= )/)) yield await sleep(60, word, { signal });
  }
  const last = prompt.at(-1);
  if (last?.role !== 'user') {
    const results = last ? resultsOf(last).map(({ output }) => output) : [];
    yield* say(`Here is the outcome. ${results.join(' ')}`);
  } else if (/refund/i.test(textOf(last))) {
    yield* say('I can refund 20 EUR, if you approve.');
    yield { toolName: 'refund', input: { euros: 20 } };
  } else {
    yield* say('Let me search your orders and our manuals.');
    yield { toolName: 'search', input: { source: 'orders' } };
    yield { toolName: 'search', input: { source: 'manuals' } };
  }
};
