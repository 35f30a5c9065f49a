/** A round-robin proxy that also routes to dead processes, and injects faults on demand. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

/**
 * `down` responds with 502 itself. `lose` drops the response of the process. `buffer` forwards a
 * response when it is complete, and `hold` at `release`. `cors` allows pages of every origin.
 */
export type Fault = 'down' | 'lose' | 'buffer' | 'hold' | 'cors';

/** A response that the gateway passes on. */
interface Passage {
  readonly path: string;
  readonly answer: IncomingMessage;
}

const BLANK = '<!doctype html><link rel="icon" href="data:,"><body>';

export class Gateway {
  url = '';
  /** The paths of all requests. */
  requests: string[] = [];
  /** The status of each response of a process, with the origin of the requesting page. */
  readonly #answers: { readonly origin: string | undefined; readonly status: number }[] = [];
  /** Everything that the processes have sent in responses. */
  text = '';
  /** Runs for each request, with the port of its process. */
  fault: (path: string, port: number) => Fault | false | undefined = () => undefined;
  readonly #open = new Set<Passage>();
  readonly #ports: readonly number[];
  readonly #scripts: Readonly<Record<string, string>>;
  readonly #server = createServer((req, res) => this.#serve(req, res));
  /**
   * The round-robin counters. Each path has its own, so that a page's other requests cannot make
   * all its retries go to the same process.
   */
  readonly #turns = new Map<string, number>();

  constructor(ports: readonly number[] = [], scripts: Readonly<Record<string, string>> = {}) {
    this.#ports = ports;
    this.#scripts = scripts;
  }

  async listen(): Promise<this> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return this;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  /** The open responses to this action. */
  open(action: 'watch' | 'ask'): readonly IncomingMessage[] {
    return [...this.#open].flatMap(({ path, answer }) => (path.endsWith(action) ? [answer] : []));
  }

  /**
   * The statuses of the responses to one origin. They are filtered by origin because a page that
   * has just been closed may still get a response.
   */
  statusesFor(origin: string): number[] {
    return this.#answers.filter((each) => each.origin === origin).map(({ status }) => status);
  }

  count(path: string): number {
    return this.requests.filter((each) => each === path).length;
  }

  release(): void {
    this.fault = () => undefined;
    // A destroyed response would still forward what it has buffered.
    for (const { answer } of this.#open) if (!answer.destroyed) answer.resume();
  }

  #serve(req: IncomingMessage, res: ServerResponse): unknown {
    const { method, url: path = '', headers } = req;
    if (path === '/blank') return res.setHeader('content-type', 'text/html').end(BLANK);
    if (path.endsWith('.js')) return res.end(this.#scripts[path]);
    this.requests.push(path);
    const turn = (this.#turns.get(path) ?? 0) + 1;
    this.#turns.set(path, turn);
    const port = this.#ports[turn % this.#ports.length];
    const fault = port === undefined ? 'down' : this.fault(path, port);
    if (fault === 'down') return res.writeHead(502).end('<h1>Bad Gateway</h1>');
    if (fault === 'cors') {
      res.setHeader('access-control-allow-origin', headers.origin ?? '');
      res.setHeader('access-control-allow-credentials', 'true');
      res.setHeader('access-control-allow-headers', 'content-type');
      if (method === 'OPTIONS') return res.writeHead(204).end();
    }
    const out = request({ host: '127.0.0.1', port, method, path, headers, agent: false });
    out.on('error', () => res.headersSent || res.writeHead(502).end());
    res.on('close', () => out.destroy());
    out.on('response', (answer) => {
      const { statusCode = 502 } = answer;
      this.#answers.push({ origin: headers.origin, status: statusCode });
      if (fault === 'lose') return void res.writeHead(504).end();
      const passage = { path, answer };
      const buffered: Buffer[] = [];
      this.#open.add(passage);
      res.on('close', () => this.#open.delete(passage));
      res.writeHead(statusCode, { ...answer.headers, connection: 'keep-alive' });
      answer.on('data', (chunk: Buffer) => {
        this.text += chunk;
        if (fault === 'buffer') buffered.push(chunk);
        else res.write(chunk);
      });
      // A response that breaks off gets a clean end, which is the harder case for a client.
      answer.on('error', () => {}).on('close', () => res.end(Buffer.concat(buffered)));
      if (fault === 'hold') answer.pause();
    });
    return req.pipe(out);
  }
}
