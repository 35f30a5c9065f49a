// An HTTP service outside the nodes, which counts its calls.
import { once } from 'node:events';
import { createServer } from 'node:http';

export class Provider {
  /** For each path, the labels of its calls. */
  calls = new Map();
  /** Stored with each call, so that a report can say when a call was repeated. */
  label = '';
  /** The calls that wait for their answer. */
  running = 0;
  #server = createServer((request, response) => this.#answer(request, response));
  #answerTo;

  /** `answerTo` decides when and how a path is answered. Default: with 200, after a second. */
  constructor(answerTo = () => ({ afterMs: 1_000, status: 200 })) {
    this.#answerTo = answerTo;
  }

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
    const { afterMs, status } = this.#answerTo(url);
    setTimeout(() => {
      this.running -= 1;
      response.writeHead(status).end('done');
    }, afterMs);
  }
}
