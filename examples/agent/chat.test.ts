/** The chat with its real steps, rules and transport, on simulated nodes in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Chat } from '@ai-sdk/react';
import { APICallError, type ModelMessage } from 'ai';
import { connect } from 'chartmesh/client';
import { type EntitiesOf, entities } from 'chartmesh/durable';
import { createSimulation } from 'chartmesh/testing';
import { z } from 'zod';
import { type Api, apiOf, messages } from './api.ts';
import { chatKind } from './chat.ts';
import { type Row, resultsOf, textOf } from './messages.ts';
import { mockModel } from './mock-model.ts';
import { historyOf } from './page/history.ts';
import { rowsOf } from './page/rows.ts';
import { chatOf, EntityTransport } from './page/transport.ts';
import { services } from './services.ts';
import { defineTool } from './tools.ts';

const KEY = 'ann:1';
const HOUR_MS = 3_600_000;

/** One call of the model: text, tool calls, pauses in milliseconds, and errors. */
type Reply = (string | number | Error | { toolName: string; input: object })[];

const search = (seconds: number) => ({ toolName: 'search', input: { seconds } });
const refund = (euros: number) => ({ toolName: 'refund', input: { euros } });
const lineOf = (message: ModelMessage) =>
  `${message.role}: ${textOf(message)}${resultsOf(message).map(({ output }) => output)}`;

/** The model gives these replies in order. The page's requests go to the simulation's one node. */
async function openChat(t: TestContext, ...replies: Reply[]) {
  let served: { chats: EntitiesOf<typeof chatKind>; api: Api };
  const sim = createSimulation({
    nodes: 1,
    onStart({ cluster }) {
      const chats = entities(cluster, chatKind);
      served = { chats, api: apiOf(chats) };
    },
  });
  const sleep = (ms: number) => new Promise<void>((done) => sim.clock.setTimeout(done, ms));
  const rows: Row[] = [];
  const prompts: string[][] = [];
  const refunds = new Set<string>();
  const delays = { afterInsertMs: 0 };

  services.model = mockModel(async function* (prompt) {
    prompts.push(prompt.slice(1).map(lineOf));
    for (const piece of replies.shift() ?? ['OK']) {
      if (piece instanceof Error) throw piece;
      if (typeof piece === 'number') await sleep(piece);
      else yield piece;
    }
  });
  services.tools = {
    search: defineTool({
      description: 'Takes some seconds. With none, it is unavailable.',
      inputSchema: z.object({ seconds: z.number() }),
      async run({ seconds }, { signal, report }) {
        if (seconds === 0) throw new Error('status 503');
        report(`needs ${seconds} s`);
        await sleep(seconds * 1_000);
        signal.throwIfAborted();
        return `found in ${seconds} s`;
      },
    }),
    refund: defineTool({
      description: 'Takes five seconds. For 13 euros, the response is lost.',
      inputSchema: z.object({ euros: z.number() }),
      needsApproval: true,
      async run({ euros }, { key }) {
        refunds.add(key);
        await sleep(5_000);
        if (euros === 13) throw new Error('no response');
        return `refunded ${euros}`;
      },
    }),
  };
  services.transcript = {
    async save(_, { turn, position }, message) {
      const { afterInsertMs } = delays;
      const won = rows.find((row) => row.turn === turn && row.position === position);
      if (!won) rows.push({ turn, position, message });
      rows.sort((a, b) => a.turn - b.turn || a.position - b.position);
      await sleep(afterInsertMs);
      return won?.message ?? message;
    },
    load: async (_, from, lastTurn) =>
      rows.filter(({ turn, position }) => {
        return (turn - from.turn || position - from.position) >= 0 && turn <= lastTurn;
      }),
  };

  const client = connect<Api>('http://localhost/api', {
    clock: sim.clock,
    fetch: (url, init) => served.api(new Request(url, init)),
  });
  const chat = chatOf(client, KEY);
  const load = rowsOf('http://localhost/messages', KEY, (url) => messages(new Request(url)));
  const transport = new EntityTransport(chat, load);
  const ui = new Chat({ transport });
  sim.start();
  await sim.advance(5_000);
  const watching = chat.subscribe(() => {});
  t.after(async () => {
    watching.unsubscribe();
    await ui.stop();
    await sim.dispose();
  });

  /** Streams need turns of the real event loop, so virtual time passes in slices. */
  async function pass(ms: number) {
    for (let slice = 0; slice < 40; slice += 1) {
      await sim.advance(ms / 40);
      await new Promise(setImmediate);
    }
  }
  const place = () => {
    const { turn = 0, position = 0 } = chat.getSnapshot().context ?? {};
    return { turn, position };
  };
  return {
    ...{ sim, chat, ui, transport, load, prompts, refunds, delays, pass, place },
    chats: () => served.chats,
    stored: () => sim.settle(served.chats.get(KEY).snapshot()),
    transcript: () => rows.map(({ message }) => lineOf(message)),
    /** The texts and tool outputs in the page. */
    shown: (all = ui.messages) =>
      all.flatMap(({ parts }) =>
        parts.flatMap((part) => {
          if (part.type === 'dynamic-tool') return `${part.toolName}: ${part.output ?? ''}`;
          return part.type === 'text' && part.text !== '' ? part.text : [];
        }),
      ),
    async say(text: string, ms = 2_000) {
      void ui.sendMessage({ text });
      await pass(ms);
    },
    async stop(ms = 2_000) {
      chat.send({ type: 'stop', ...place(), draft: chat.getSnapshot().progress.think ?? '' });
      await pass(ms);
    },
    async decide(type: 'approve' | 'deny', ms: number) {
      chat.send({ type, ...place() });
      await pass(ms);
    },
  };
}

test('the page shows the text while it streams, and the entity keeps none of it', async (t) => {
  const { say, shown, pass, transcript, stored, ui } = await openChat(t, ['One', 5_000, ' two']);
  await say('Count');
  assert.deepEqual([ui.status, shown()], ['streaming', ['Count', 'One']]);
  await pass(5_000);

  assert.deepEqual([ui.status, shown()], ['ready', ['Count', 'One two']]);
  assert.deepEqual(transcript(), ['user: Count', 'assistant: One two']);
  assert.doesNotMatch(JSON.stringify(await stored()), /Count|One/);
});

test('a retry replaces the text of the failed attempt', async (t) => {
  const chat = await openChat(t, ['First try', 3_000, new Error('overloaded')], ['Second']);
  await chat.say('Hi');
  assert.deepEqual(chat.shown(), ['Hi', 'First try']);
  await chat.pass(5_000);
  assert.deepEqual(chat.shown(), ['Hi', 'Second']);
});

test('parallel tools each show their progress, and may end in any order', async (t) => {
  const { say, shown, pass, prompts } = await openChat(t, [search(8), search(4)], ['Done']);
  await say('Find');
  assert.deepEqual(shown(), ['Find', 'search: needs 8 s', 'search: needs 4 s']);
  await pass(4_000);
  assert.deepEqual(shown(), ['Find', 'search: needs 8 s', 'search: found in 4 s']);
  await pass(4_000);

  assert.deepEqual(shown(), ['Find', 'search: found in 8 s', 'search: found in 4 s', 'Done']);
  assert.equal(prompts[1]?.at(-1), 'tool: found in 8 s,found in 4 s');
});

test('the model learns of an unknown tool, an invalid input and an outage', async (t) => {
  const wrong = [{ toolName: 'fly', input: {} }, { toolName: 'search', input: {} }, search(0)];
  const { say, transcript } = await openChat(t, wrong);
  await say('Find', 60_000);
  assert.deepEqual(transcript().slice(2), [
    'tool: There is no such tool',
    'tool: The input is invalid: Invalid input: expected number, received undefined',
    'tool: The tool is unavailable.',
    'assistant: OK',
  ]);
});

test('a refund runs only after the approval of that very message', async (t) => {
  const { say, chat, pass, decide, refunds, shown } = await openChat(t, [refund(20)]);
  await say('Refund');
  chat.send({ type: 'approve', turn: 1, position: 7 });
  await pass(2_000);
  assert.equal(refunds.size, 0);
  await decide('approve', 8_000);

  assert.equal(refunds.size, 1);
  assert.deepEqual(shown(), ['Refund', 'refund: refunded 20', 'OK']);
});

test('a denied refund does not run, and the model is told', async (t) => {
  const { say, decide, refunds, prompts } = await openChat(t, [refund(20)]);
  await say('Refund');
  await decide('deny', 2_000);
  assert.equal(refunds.size, 0);
  assert.equal(prompts[1]?.at(-1), 'tool: The user has not approved this call.');
});

test('a refund with an unknown outcome halts the chat until it is resolved', async (t) => {
  const { say, decide, stored, sim, chats, pass, shown } = await openChat(t, [refund(13)]);
  await say('Refund');
  await decide('approve', 90_000);
  assert.ok((await stored())?.halted);
  await sim.settle(chats().resolve(KEY, 'tool', { output: undefined }));
  await pass(4_000);
  assert.deepEqual(shown(), ['Refund', 'refund: The call has succeeded.', 'OK']);
});

test('a stop keeps the text that the page has shown', async (t) => {
  const { say, stop, shown, transcript, ui } = await openChat(t, ['Once upon', HOUR_MS]);
  await say('Tell');
  await stop();
  assert.deepEqual([ui.status, shown()], ['ready', ['Tell', 'Once upon']]);
  assert.deepEqual(transcript(), ['user: Tell', 'assistant: Once upon']);
});

test('a stop before the model is called keeps the question', async (t) => {
  const { say, stop, pass, prompts, stored } = await openChat(t);
  const failing = t.mock.method(services.transcript, 'save', () => Promise.reject(new Error()));
  await say('First');
  await stop();
  failing.mock.restore();
  await pass(20_000);
  assert.deepEqual([(await stored())?.value, prompts], ['idle', []]);

  await say('Second');
  assert.deepEqual(prompts, [['user: First', 'user: Second']]);
});

test('a stop during a backoff keeps the partial answer', async (t) => {
  const overloaded = Object.assign(new Error('overloaded'), { retryAfterMs: HOUR_MS });
  const { say, stop, stored, transcript } = await openChat(t, ['Once upon', 500, overloaded]);
  await say('Tell', 4_000);
  assert.equal((await stored())?.steps?.[0]?.status, 'paused');
  await stop();
  assert.deepEqual(transcript(), ['user: Tell', 'assistant: Once upon']);
});

test('a stop that loses against the whole answer closes its calls', async (t) => {
  const { say, stop, pass, delays, transcript } = await openChat(t, ['A', 3_000, 'B', search(1)]);
  await say('Find');
  delays.afterInsertMs = HOUR_MS;
  await pass(2_000);
  delays.afterInsertMs = 0;
  await stop();
  assert.deepEqual(transcript().slice(1), [
    'assistant: AB',
    'tool: The user has stopped this call.',
  ]);
});

test('a stop gives each open call a result, so the next prompt is valid', async (t) => {
  const { say, stop, prompts } = await openChat(t, [search(1), search(50)], [refund(20)]);
  await say('Find', 4_000);
  await stop();
  await say('Refund');
  await stop();
  await say('Bye');
  assert.deepEqual(
    prompts[2]?.filter((line) => line.startsWith('tool')),
    ['tool: found in 1 s,The user has stopped this call.', 'tool: The user has stopped this call.'],
  );
});

test('a stop lets an approved refund end', async (t) => {
  const { say, decide, stop, shown, ui } = await openChat(t, [refund(20), search(50)]);
  await say('Refund');
  await decide('approve', 2_000);
  await stop(6_000);
  assert.equal(ui.status, 'ready');
  assert.deepEqual(shown().slice(1), [
    'refund: refunded 20',
    'search: The user has stopped this call.',
  ]);
});

test('messages during an answer wait, and a late stop spares their turn', async (t) => {
  const { say, chat, pass, transcript } = await openChat(t, [5_000, 'A'], [5_000, 'B']);
  await say('1');
  for (const text of '234567') chat.send({ type: 'say', text });
  await pass(5_000);
  assert.equal(chat.getSnapshot().failure?.reason, 'refused');
  chat.send({ type: 'stop', turn: 1, position: 1, draft: '' });
  await pass(8_000);
  assert.equal(
    transcript()
      .join('')
      .replace(/user: |assistant: /g, ''),
    '1A2B3OK4OK5OK6OK',
  );
});

test('a crash after the insert leaves one answer, and calls the model once', async (t) => {
  const { say, sim, pass, delays, prompts, transcript, stored } = await openChat(t, [3_000, 'A']);
  await say('Hi');
  delays.afterInsertMs = HOUR_MS;
  await pass(2_000);
  sim.kill('n1');
  sim.start('n1');
  await pass(20_000);
  assert.equal((await stored())?.value, 'idle');
  assert.deepEqual([prompts.length, transcript()], [1, ['user: Hi', 'assistant: A']]);
});

test('a page that leaves does not stop the answer, and resumes it later', async (t) => {
  const chat = await openChat(t, [search(1)], ['Found'], ['One', 9_000, ' two']);
  await chat.say('Find', 4_000);
  await chat.say('Count');
  await chat.ui.stop();
  chat.ui.messages = await historyOf(chat.load, 2);
  void chat.ui.resumeStream();
  await chat.pass(2_000);
  assert.deepEqual(chat.shown(), ['Find', 'search: found in 1 s', 'Found', 'Count', 'One']);
  await chat.pass(8_000);
  assert.deepEqual(chat.shown().slice(3), ['Count', 'One two']);
});

test('a refusal of the provider ends the turn with a note, without a retry', async (t) => {
  const details = { message: 'bad key', url: '', requestBodyValues: {}, statusCode: 401 };
  const { say, shown } = await openChat(t, [new APICallError(details)]);
  await say('Hi', 4_000);
  assert.deepEqual(shown(), ['Hi', '(The model is unavailable. Please ask again.)']);
});

test('a refusal that a gateway has wrapped is not retried either', async (t) => {
  const details = { message: 'too long', url: '', requestBodyValues: {}, statusCode: 400 };
  const refusal = new Error('gateway', { cause: new APICallError(details) });
  const { say, shown } = await openChat(t, [refusal]);
  await say('Hi', 4_000);
  assert.deepEqual(shown(), ['Hi', '(The model is unavailable. Please ask again.)']);
});

test('a retry waits for as long as Retry-After says', async (t) => {
  const details = { message: 'slow down', url: '', requestBodyValues: {}, statusCode: 429 };
  const limited = new APICallError({ ...details, responseHeaders: { 'retry-after': '60' } });
  const { say, pass, prompts } = await openChat(t, [limited]);
  await say('Hi', 59_000);
  assert.equal(prompts.length, 1);
  await pass(3_000);
  assert.equal(prompts.length, 2);
});

test('a model that never stops calling tools is cut off', async (t) => {
  const replies = Array.from({ length: 6 }, (): Reply => Array(16).fill(search(1)));
  const { say, prompts, shown } = await openChat(t, ...replies);
  await say('Find', 20_000);
  assert.equal(prompts.length, 3);
  assert.equal(shown().at(-1), '(This needs too many tool calls. Please ask for less.)');
});

test('the prompt has the last ten turns', async (t) => {
  const { say, prompts } = await openChat(t);
  for (let turn = 1; turn <= 12; turn += 1) await say(`Q${turn}`, 400);
  assert.deepEqual([prompts[11]?.length, prompts[11]?.[0]], [19, 'user: Q3']);
});

test('the rows of another user, and an invalid range, are refused', async () => {
  const statusOf = async (query: string) =>
    (await messages(new Request(`http://localhost/messages?${query}`))).status;
  assert.equal(await statusOf('chat=ben:1&turn=1&position=0&lastTurn=1'), 404);
  assert.equal(await statusOf('chat=ann:x:1&turn=1&position=0&lastTurn=1'), 404);
  assert.equal(await statusOf('chat=ann:1&turn=1&position=0&lastTurn=101'), 400);
  assert.equal(await statusOf('chat=ann:1&turn=one&position=0&lastTurn=1'), 400);
});
