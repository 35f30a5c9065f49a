// Stands for the load balancer of a hosting platform. It never retries, so it hides no failure.
import { EventEmitter, once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { finished } from 'node:stream';

class Target extends EventEmitter {
  readonly port: number;
  running = 0;

  constructor(port: number) {
    super();
    this.port = port;
  }
}

export class Balancer {
  #target: Target;

  constructor(targetPort: number) {
    this.#target = new Target(targetPort);
  }

  async listen(port: number): Promise<void> {
    const server = createServer((incoming, response) => this.#forward(incoming, response));
    await once(server.listen(port, '127.0.0.1'), 'listening');
  }

  /** Sends new requests to this port, and resolves when the previous target is idle. */
  async switchTo(port: number): Promise<void> {
    const previous = this.#target;
    this.#target = new Target(port);
    if (previous.running > 0) await once(previous, 'drained');
  }

  #forward(incoming: IncomingMessage, response: ServerResponse): void {
    const { method, url: path, headers } = incoming;
    const target = this.#target;
    target.running += 1;
    response.once('close', () => {
      target.running -= 1;
      if (target.running === 0) target.emit('drained');
    });
    const options = { host: '127.0.0.1', port: target.port, method, path, headers, agent: false };
    const outgoing = request(options, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers);
      finished(response, () => answer.destroy());
      answer.on('error', () => response.destroy()).pipe(response);
    });
    incoming.pipe(outgoing).on('error', ({ message }) => {
      if (response.headersSent) response.destroy();
      else response.writeHead(502).end(`${JSON.stringify({ error: message })}\n`);
    });
  }
}
