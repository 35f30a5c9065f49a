/** Serves the page for a stub cluster on a local port, and sends arbitrary HTTP requests to it. */
import { type IncomingMessage, type RequestOptions, request } from 'node:http';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { onTestFinished } from 'vitest';
import { type PageOptions, servePage } from '../../../src/cli/page/serve.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { systemRandom } from '../../../src/system/random.ts';
import { standIn } from './stand-in.ts';

const FILES = pathToFileURL(
  fileURLToPath(new URL('../../../src/cli/page/browser/', import.meta.url)),
);

export async function serve(options: Partial<PageOptions> = {}): Promise<string> {
  const page = await servePage({
    ...{ source: standIn(), clock: systemClock, random: systemRandom, cluster: 'shop' },
    ...{ host: '127.0.0.1', port: 0, files: FILES, ...options },
  });
  onTestFinished(() => page.close());
  return page.address;
}

export interface Answer {
  readonly status: number | undefined;
  readonly headers: IncomingMessage['headers'];
  readonly text: string;
}

/** `fetch` would not send these headers. */
export function ask(address: string, options: RequestOptions = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const asked = request(address, { agent: false, ...options }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (part: string) => {
        text += part;
      });
      response.on('end', () => {
        resolve({ status: response.statusCode, headers: response.headers, text });
      });
    });
    asked.on('error', reject).end();
  });
}

/** The first `count` events of a stream. */
export function events(address: string, count: number): Promise<readonly [string, object][]> {
  return new Promise((resolve, reject) => {
    const asked = request(address, { agent: false }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (part: string) => {
        text += part;
        const found = [...text.matchAll(/event: (\w+)\ndata: (.*)\n\n/g)];
        if (found.length < count) return;
        asked.destroy();
        resolve(
          found.slice(0, count).map(([, event = '', data = '']) => [event, JSON.parse(data)]),
        );
      });
    });
    asked.on('error', reject).end();
  });
}
