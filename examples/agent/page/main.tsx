/** The page of a chat, whose key is in the URL. */
import type { UIMessage } from 'ai';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { useAgent } from './use-agent.ts';

function Part({ part }: { part: UIMessage['parts'][number] }) {
  if (part.type === 'text') return <p>{part.text}</p>;
  if (part.type !== 'dynamic-tool') return null;
  return (
    <div className="tool">
      <code>
        {part.toolName} {JSON.stringify(part.input)}
      </code>
      {part.state === 'output-available' && <output>{String(part.output)}</output>}
    </div>
  );
}

function Chat({ id }: { id: string }) {
  const { messages, waiting, unapproved, canStop, isUnsent, isOffline, error, say, stop, decide } =
    useAgent(id);
  // The buttons appear only once the page shows the calls that they approve.
  const canDecide = messages
    .at(-1)
    ?.parts.some((part) => part.type === 'dynamic-tool' && unapproved.includes(part.toolCallId));
  return (
    <main>
      <h1>Support</h1>
      {messages.map(({ id, role, parts }) => (
        <article key={id} className={role}>
          {parts.map((part, index) => (
            // biome-ignore lint/suspicious/noArrayIndexKey: Parts have no ids, and never move.
            <Part key={index} part={part} />
          ))}
        </article>
      ))}
      {canDecide && (
        <div className="buttons">
          <button type="button" onClick={() => decide('approve')}>
            Approve
          </button>
          <button type="button" onClick={() => decide('deny')}>
            Deny
          </button>
        </div>
      )}
      {waiting.map(({ turn, text }) => (
        <article key={turn} className="waiting">
          <p>{text}</p>
        </article>
      ))}
      {isUnsent && <p role="status">If your message is not shown above, send it again.</p>}
      {isOffline && <p role="status">Reconnecting…</p>}
      {error && <p role="alert">{error.message}</p>}
      <form action={(data) => say(String(data.get('text')))}>
        <input name="text" aria-label="Message" placeholder="Ask, or request a refund" required />
        <button type="submit">Send</button>
        <button type="button" disabled={!canStop} onClick={stop}>
          Stop
        </button>
      </form>
    </main>
  );
}

location.hash ||= `ann:${crypto.randomUUID()}`;
createRoot(document.body.appendChild(document.createElement('div'))).render(
  <StrictMode>
    <Chat id={location.hash.slice(1)} />
  </StrictMode>,
);
