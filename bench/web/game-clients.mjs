// The clients of events.mjs. Each can `send` a move, and shows the `players` that it has received.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { json } from 'node:stream/consumers';
import { patched } from '../../dist/parts.js';

/**
 * Joins with plain HTTP requests, because hundreds of full clients would take CPU time away from
 * the server.
 */
export async function joinWeb({ port, key, seat, changes }) {
  const agent = new Agent({ keepAlive: true });
  const headers = { user: `${key}/${seat}`, 'content-type': 'application/json' };
  async function post(path, body) {
    const outgoing = request({ host: '127.0.0.1', port, path, method: 'POST', headers, agent });
    const [response] = await once(outgoing.end(JSON.stringify(body)), 'response');
    if (response.statusCode !== 200) throw new Error(`${path} got ${response.statusCode}`);
    return response;
  }
  const target = { kind: 'games', key };
  const stream = await post('/watch', { entities: [target], patches: true, changes });
  let state;
  let rest = '';
  stream.setEncoding('utf8').on('data', (text) => {
    const lines = (rest + text).split('\n\n');
    rest = lines.pop();
    for (const line of lines) {
      const frame = JSON.parse(line.slice('data:'.length));
      state = frame.type === 'change' ? patched(state, frame.patch) : (frame.state ?? state);
    }
  });
  while (!state) await once(stream, 'data');
  let has = changes ? [] : undefined;
  return {
    async send(position) {
      const event = { type: 'move', ...position };
      const { tag } = await json(await post('/ask', { ...target, event, once: randomUUID(), has }));
      if (tag) has = [tag];
    },
    players: () => state.context?.players,
    leave: () => agent.destroy(),
  };
}

export async function joinColyseus({ port, key, seat, importer }) {
  const { load } = await import(importer);
  const { Client } = await load('@colyseus/sdk');
  const room = await new Client(`http://127.0.0.1:${port}`).joinById(key, { seat });
  return {
    send: (position) => room.send('move', position),
    players: () => room.state.players,
    leave: () => room.leave(),
  };
}
