// The page keeps its question in its address, so a reload and a second tab find the answer.
import { DefaultChatTransport, generateId, type UIMessage, type UIMessageChunk } from 'ai';

const element = <T extends HTMLElement>(selector: string) => document.querySelector(selector) as T;
const [tool, text, status] = [element('#tool'), element('#text'), element('#status')];
const [ask, stop] = [element<HTMLButtonElement>('#ask'), element<HTMLButtonElement>('#stop')];
const problem = element('#problem');
const input = element<HTMLInputElement>('input');

const address = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
function urlOf(action: 'stream' | 'stop'): string {
  const { chat = '', question = '' } = address();
  return `/api/chat/${encodeURIComponent(chat)}/${action}?${new URLSearchParams({ question })}`;
}

/** This is the transport that `useChat` uses. */
const transport = new DefaultChatTransport({
  prepareReconnectToStreamRequest: () => ({ api: urlOf('stream') }),
});

/** Describes the result of `findOrder`, which is the only tool. */
function describe(output: unknown): string {
  const order = output as { id: string; status: string };
  return `Looked up order ${order.id}: ${order.status}`;
}

/** Shows an answer from its start, and returns its outcome, or nothing if the connection broke. */
async function read(stream: ReadableStream<UIMessageChunk> | null, signal: AbortSignal) {
  if (!stream) return 'This answer is not available. Please ask again.';
  for await (const chunk of stream) {
    signal.throwIfAborted();
    if (chunk.type === 'start') for (const part of [tool, text]) part.textContent = '';
    if (chunk.type === 'text-delta') text.append(chunk.delta);
    if (chunk.type === 'tool-output-available') tool.append(describe(chunk.output));
    // A proxy can make a broken connection look complete, so only these chunks end an answer.
    if (chunk.type === 'finish') return 'Complete';
    if (chunk.type === 'abort') return 'Stopped';
    if (chunk.type === 'error') return 'The answer has failed.';
    setStatus('Answering', { isBusy: true, canStop: true });
  }
  return undefined;
}

function setStatus(message: string, { isBusy = false, canStop = false } = {}): void {
  if (status.textContent !== message) status.textContent = message;
  ask.disabled = isBusy;
  stop.disabled = !canStop;
  if (!isBusy) problem.textContent = '';
}

let current = new AbortController();

/** Aborts the page's current request, and returns the signal for the next one. */
function disconnect(): AbortSignal {
  current.abort();
  current = new AbortController();
  return current.signal;
}

/** Shows the answer that the address names. With `message`, it first asks that question. */
function show(message?: UIMessage): void {
  input.value = address().prompt ?? input.defaultValue;
  for (const part of [tool, text, problem]) part.textContent = '';
  void follow(message);
}

async function follow(message?: UIMessage): Promise<void> {
  const signal = disconnect();
  const { chat } = address();
  if (!chat) return setStatus('');
  setStatus('Connecting…', { isBusy: true });
  const call = { chatId: chat, abortSignal: signal, messageId: undefined };
  for (let attempt = 0; attempt < 60 && !signal.aborted; attempt++) {
    const isAsking = message && attempt === 0;
    const opening = isAsking
      ? transport.sendMessages({ ...call, trigger: 'submit-message', messages: [message] })
      : transport.reconnectToStream(call);
    const outcome = await opening
      .then((stream) => read(stream, signal))
      .catch(({ statusCode }) => isAsking && statusCode === 503 && 'Too busy. Please try again.');
    if (signal.aborted) return;
    if (outcome) return setStatus(outcome);
    setStatus('Reconnecting…', { isBusy: true });
    await new Promise((resolve) => setTimeout(resolve, 1_000));
  }
  if (!signal.aborted) setStatus('There is no connection. Please reload the page.');
}

stop.onclick = async () => {
  // HTTP/1.1 allows six connections to a host, and the streams of six tabs would take them all.
  const replaced = disconnect();
  problem.textContent = '';
  setStatus('Stopping…', { isBusy: true });
  const request = { method: 'POST', signal: AbortSignal.timeout(5_000) };
  const response = await fetch(urlOf('stop'), request).catch(() => null);
  if (replaced.aborted) return;
  if (response?.ok) return setStatus('Stopped');
  problem.textContent = 'Stop was not confirmed. If the answer continues, press Stop again.';
  await follow();
};
element('form').onsubmit = (event) => {
  event.preventDefault();
  const [chat, question, prompt] = [crypto.randomUUID(), generateId(), input.value];
  history.pushState(null, '', `#${new URLSearchParams({ chat, question, prompt })}`);
  show({ id: question, role: 'user', parts: [{ type: 'text', text: prompt }] });
};
addEventListener('hashchange', () => show());
show();
