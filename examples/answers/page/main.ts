// The page keeps the answer's id in its address, so a reload and a second tab find the answer.
import { DefaultChatTransport, type UIMessageChunk } from 'ai';

const element = <T extends HTMLElement>(selector: string) => document.querySelector(selector) as T;
const [tool, text, status] = [element('#tool'), element('#text'), element('#status')];
const [ask, stop] = [element<HTMLButtonElement>('#ask'), element<HTMLButtonElement>('#stop')];
const idOf = () => location.hash.slice(1);

/** This is the transport that `useChat` uses. */
const transport = new DefaultChatTransport({
  prepareSendMessagesRequest: ({ id }) => ({
    body: { id, prompt: element<HTMLInputElement>('input').value },
  }),
});

async function show(opening: Promise<ReadableStream<UIMessageChunk> | null>) {
  for (const part of [tool, text]) part.textContent = '';
  status.textContent = 'Answering';
  ask.disabled = true;
  // A proxy can make a broken connection look complete, so only the last chunk is proof of that.
  let outcome = 'The answer has failed.';
  try {
    for await (const chunk of (await opening) ?? []) {
      stop.disabled = false;
      if (chunk.type === 'error') break;
      if (chunk.type === 'text-delta') text.append(chunk.delta);
      if (chunk.type === 'tool-output-available') tool.append(JSON.stringify(chunk.output));
      if (chunk.type === 'finish') outcome = 'Complete';
      if (chunk.type === 'abort') outcome = 'Stopped';
    }
  } catch (error) {
    console.error(error);
    const { statusCode } = Object(error);
    if (statusCode === 404) outcome = 'This answer is no longer available.';
    if (statusCode === 503) outcome = 'The service is busy. Please try again.';
  }
  status.textContent = outcome;
  ask.disabled = false;
  stop.disabled = true;
}

element('form').onsubmit = (event) => {
  event.preventDefault();
  history.replaceState(null, '', `#${crypto.randomUUID()}`);
  const unused = { messages: [], messageId: undefined, abortSignal: undefined };
  void show(transport.sendMessages({ chatId: idOf(), trigger: 'submit-message', ...unused }));
};
stop.onclick = () => fetch(`/api/chat/${idOf()}/stop`, { method: 'POST' });
if (idOf()) void show(transport.reconnectToStream({ chatId: idOf() }));
