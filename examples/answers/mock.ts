// Stands for a provider and a database, so that the example needs no API key and no network.
import { setTimeout as sleep } from 'node:timers/promises';
import { tool } from 'ai';
import { MockLanguageModelV4 } from 'ai/test';
import { z } from 'zod';

type Call = Parameters<MockLanguageModelV4['doStream']>[0];
type Stream = Awaited<ReturnType<MockLanguageModelV4['doStream']>>['stream'];
type Part = Stream extends ReadableStream<infer TPart> ? TPart : never;

/** Like the model of an ORM, an instance of this class is not plain data. */
class Order {
  id = 'o-17';
  status = 'shipped';
}

export const tools = { findOrder: tool({ inputSchema: z.object({}), execute: () => new Order() }) };

const TEXT =
  'Your order has been shipped. This answer is slow on purpose, so that you can reload the page, ' +
  'open its address in a second tab, or type deploy in the terminal. It continues in each case, ' +
  'until it is complete or you press Stop.';

async function* wordsOf({ abortSignal: signal }: Call): AsyncGenerator<string> {
  for (const word of TEXT.split(/(?= )/)) yield await sleep(400, word, { signal });
}

/** Calls the tool, and answers once it has the result. */
async function* partsOf(call: Call): AsyncGenerator<Part> {
  const hasResult = call.prompt.at(-1)?.role === 'tool';
  if (hasResult) {
    yield { type: 'text-start', id: 'text' };
    for await (const delta of wordsOf(call)) yield { type: 'text-delta', id: 'text', delta };
    yield { type: 'text-end', id: 'text' };
  } else yield { type: 'tool-call', toolCallId: 'call', toolName: 'findOrder', input: '{}' };
  yield {
    type: 'finish',
    finishReason: { unified: hasResult ? 'stop' : 'tool-calls', raw: undefined },
    usage: {
      inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
      outputTokens: { total: 0, text: 0, reasoning: 0 },
    },
  };
}

export const model = new MockLanguageModelV4();
// As an option of the constructor, `doStream` would keep each prompt in memory.
model.doStream = async (call) => {
  const parts = partsOf(call);
  const stream = new ReadableStream<Part>({
    async pull(controller) {
      const { done, value } = await parts.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
  });
  return { stream };
};
