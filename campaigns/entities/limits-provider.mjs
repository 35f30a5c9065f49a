// The provider of the campaign in limits.mjs. It is a process of its own, so that no other work
// delays the moment at which it sees a call.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { timeNow } from '../support/fleet.mjs';

const ANSWER_MS = 100;

/** `{ path, at, open }` for each call, where `open` counts the calls that then ran. */
const calls = [];
let open = 0;

const server = createServer(({ method, url: path }, response) => {
  if (method !== 'POST') return void response.end();
  open += 1;
  calls.push({ path, at: timeNow(), open });
  setTimeout(() => {
    open -= 1;
    response.end('done');
  }, ANSWER_MS);
});

const commands = {
  async listen() {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${server.address().port}`;
  },
  count: () => calls.length,
  calls: () => calls,
};

process.on('message', async ({ number, command }) => {
  process.send({ type: 'reply', number, value: await commands[command]?.() });
});
process.on('disconnect', () => process.exit());
