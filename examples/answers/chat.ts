import { Readable } from 'node:stream';
import { isStepCount, streamText, toUIMessageStream } from 'ai';
import { Cluster, ServiceError, validated } from 'chartmesh';
import { z } from 'zod';
import { model, tools } from './mock.ts';
import { startNode } from './node.ts';

function generate(prompt: string) {
  const abort = new AbortController();
  const limits = { abortSignal: abort.signal, timeout: 110_000, stopWhen: isStepCount(5) };
  const { stream } = streamText({ model, tools, prompt, ...limits });
  const reader = toUIMessageStream({ stream, onError: () => 'An error occurred.' }).getReader();
  const reads: ReturnType<typeof reader.read>[] = [];
  async function* read() {
    for (let index = 0; ; index++) {
      reads[index] ??= reader.read(); // Each chunk is read once, and kept for later readers.
      const chunk = (await reads[index])?.value;
      if (!chunk) return;
      yield JSON.parse(JSON.stringify(chunk)); // A tool's result may not be plain data.
    }
  }
  return { abort, read, done: Array.fromAsync(read()) };
}

const answers = new Map<string, ReturnType<typeof generate>>();
function find(id: string) {
  const answer = answers.get(id);
  if (!answer) throw new ServiceError(404, 'This answer is no longer available.');
  return answer;
}

export const methods = {
  answer: validated(z.object({ id: z.uuid(), prompt: z.string().min(1) }), async function* (input) {
    const answer = answers.get(input.id) ?? generate(input.prompt);
    answers.set(input.id, answer);
    Cluster.waitUntil(answer.done);
    try {
      yield* answer.read();
    } finally {
      // This holds the slot of `concurrency`, even if the caller has left.
      await answer.done.finally(() => setTimeout(() => answers.delete(input.id), 60_000));
    }
  }),
  locate: (id: string) => find(id) && Cluster.getLocalNodeId(),
  follow: (id: string) => Readable.from(find(id).read()),
  stop: (id: string) => find(id).abort.abort(),
};

await startNode();
await Cluster.actors.serve('chat', methods, { concurrency: { answer: 50 }, maxWaitMs: 500 });
console.log('ready');
