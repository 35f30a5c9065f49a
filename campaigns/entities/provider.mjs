// An HTTP service outside the nodes, which counts its calls and answers each after a second.
import { once } from 'node:events';
import { createServer } from 'node:http';

const ANSWER_MS = 1_000;

export class Provider {
  /** For each path, the labels of its calls. */
  calls = new Map();
  /** Stored with each call, so that a report can say when a call was repeated. */
  label = '';
  /** The calls that wait for their answer. */
  running = 0;
  #server = createServer((request, response) => this.#answer(request, response));

  /** Resolves to the URL of the service. */
  async listen() {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${this.#server.address().port}`;
  }

  close() {
    this.#server.close().closeAllConnections();
  }

  #answer({ url }, response) {
    this.calls.set(url, [...(this.calls.get(url) ?? []), this.label]);
    this.running += 1;
    setTimeout(() => {
      this.running -= 1;
      response.end('done');
    }, ANSWER_MS);
  }
}
