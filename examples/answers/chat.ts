import { Readable } from 'node:stream';
import { isStepCount, streamText, toUIMessageStream } from 'ai';
import { Cluster, ServiceError, validated } from 'chartmesh';
import { z } from 'zod';
import { model, tools } from './mock.ts';
import { startNode } from './node.ts';

const Part = z.object({ type: z.string(), text: z.string().default('') });
const Role = z.enum(['user', 'assistant']);
const Message = z.object({ id: z.string().min(1), role: Role, parts: z.array(Part) });
const endsWithText = (all: z.infer<typeof Message>[]) =>
  all.at(-1)?.parts.some(({ text }) => text.trim());
/** What `useChat` posts: the id of the chat, and its messages, of which the last is the question. */
const Post = z.object({
  id: z.string(),
  messages: z.array(Message).refine(endsWithText, 'The question is blank.'),
  trigger: z.string().optional(),
  messageId: z.string().optional(),
});

function generate({ id, messages }: z.infer<typeof Post>) {
  const prompt = messages.flatMap(({ role, parts }) => {
    const content = parts.map(({ type, text }) => (type === 'text' ? text : '')).join('');
    return content ? { role, content } : [];
  });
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
  const question = messages.at(-1)?.id;
  return { id, question, isRunning: true, abort, read, done: Array.fromAsync(read()) };
}

/** Without the id of a question, a query means the chat's running answer. */
export type Query = { id: string; question?: string | undefined };

const answers = new Set<ReturnType<typeof generate>>();
const lookUp = ({ id, question }: Query) =>
  [...answers].findLast(
    (each) => each.id === id && (question ? each.question === question : each.isRunning),
  );

function find(query: Query) {
  const answer = lookUp(query);
  if (!answer) throw new ServiceError(204, 'There is no such answer.');
  return answer;
}

export const methods = {
  answer: validated(Post, async function* (input) {
    // A regeneration or an edit keeps the question's id, but needs a new answer.
    const isNew = input.trigger === 'regenerate-message' || input.messageId;
    const known = !isNew && lookUp({ id: input.id, question: input.messages.at(-1)?.id });
    if (known) return yield* known.read();
    const answer = generate(input);
    answers.add(answer);
    const ended = answer.done.finally(() => {
      answer.isRunning = false;
      setTimeout(() => answers.delete(answer), 60_000);
    });
    Cluster.waitUntil(ended);
    try {
      yield* answer.read();
    } finally {
      await ended; // This holds the slot of `concurrency`, even if the caller has left.
    }
  }),
  locate: (query: Query) => find(query) && Cluster.getLocalNodeId(),
  follow: (query: Query) => Readable.from(find(query).read()),
  stop: (query: Query) => find(query).abort.abort(),
};

await startNode();
await Cluster.actors.serve('chat', methods, { concurrency: { answer: 50 }, maxWaitMs: 500 });
console.log('ready');
