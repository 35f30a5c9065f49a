// The provider of the campaign in limits.mjs. It is a process of its own, so that no other work
// delays the moment at which it sees a call.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { timeNow } from '../../harness/fleet.mjs';

/**
 * `{ path, at, open }` for each call, where `open` is the number of calls that were running when it
 * arrived, including itself.
 */
const calls = [];
let open = 0;
let answerMs = 0;

const server = createServer(({ method, url: path }, response) => {
  if (method !== 'POST') return void response.end();
  open += 1;
  calls.push({ path, at: timeNow(), open });
  setTimeout(() => {
    open -= 1;
    response.end('done');
  }, answerMs);
});

const commands = {
  async listen(delayMs) {
    answerMs = delayMs;
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${server.address().port}`;
  },
  count: () => calls.length,
  calls: () => calls,
};

process.on('message', async ({ number, command, args }) => {
  process.send({ type: 'reply', number, value: await commands[command]?.(...args) });
});
process.on('disconnect', () => process.exit());
