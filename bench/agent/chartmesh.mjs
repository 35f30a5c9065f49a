// Runs the unchanged code of examples/agent: its kind, its access rules, and its transport for
// `useChat`.
import { connect } from '../../dist/client/index.js';
import { entities, LocalCluster, postgresStore, systemPorts } from '../support/build.mjs';
import { serveTurns } from './turns.mjs';

serveTurns(async ({ config, example, pool }) => {
  const { chatKind } = await example('chat.ts');
  const { apiOf, messages } = await example('api.ts');
  const { rowsOf } = await example('page/rows.ts');
  const { chatOf, EntityTransport } = await example('page/transport.ts');
  const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
  await cluster.start({ ...config, store: postgresStore(pool) });
  const chats = entities(cluster, chatKind);
  await chats.started;
  const api = apiOf(chats);

  const bytes = { api: 0, rows: 0 };
  /** A `fetch` that calls the handler, and counts the bodies of its responses. */
  const counting = (handler, name) => async (url, init) => {
    const response = await handler(new Request(url, init));
    const counter = new TransformStream({
      transform(chunk, controller) {
        bytes[name] += chunk.length;
        controller.enqueue(chunk);
      },
    });
    return new Response(response.body.pipeThrough(counter), response);
  };
  const client = connect('http://localhost/api', { fetch: counting(api, 'api') });

  return async (key, question) => {
    Object.assign(bytes, { api: 0, rows: 0 });
    const load = rowsOf('http://localhost/messages', key, counting(messages, 'rows'));
    const chunks = await new EntityTransport(chatOf(client, key), load).sendMessages({
      trigger: 'submit-message',
      messages: [{ id: crypto.randomUUID(), parts: [{ type: 'text', text: question }] }],
    });
    let [text, updates] = ['', 0];
    for await (const { type, delta } of chunks) {
      if (type === 'text-start') text = '';
      if (type === 'text-delta') [text, updates] = [text + delta, updates + 1];
    }
    return { text, updates, pageBytes: bytes.api + bytes.rows, rowBytes: bytes.rows };
  };
});
