/** Serves the page of a stopped cluster on a local port, and sends arbitrary HTTP requests to it. */
import { type IncomingMessage, type RequestOptions, request } from 'node:http';
import { onTestFinished } from 'vitest';
import { type PageOptions, type ServedPage, servePage } from '../../../src/cli/page/serve.ts';
import { consoleHandler } from '../../../src/console/index.ts';
import { createCluster } from '../../../src/index.ts';
import { systemRandom } from '../../../src/system/random.ts';

export async function served(options: Partial<PageOptions> = {}): Promise<ServedPage> {
  const user = () => ({ id: 'chartmesh', may: [] });
  const page = await servePage({
    handler: consoleHandler(createCluster(), { basePath: '/', user }),
    ...{ isReadOnly: true, random: systemRandom, host: '127.0.0.1', port: 0, ...options },
  });
  onTestFinished(() => page.close());
  return page;
}

export async function serve(options: Partial<PageOptions> = {}): Promise<string> {
  return (await served(options)).address;
}

/** Opens an address with a token, and returns the cookie that a browser would send afterwards. */
export async function cookieAt(address: string): Promise<string> {
  return (await ask(address)).headers['set-cookie']?.[0]?.split(';')[0] ?? '';
}

export interface Answer {
  readonly status: number | undefined;
  readonly headers: IncomingMessage['headers'];
  readonly text: string;
}

/**
 * Sends an HTTP request with `node:http`, because `fetch` does not let a caller set headers such as
 * `Host`.
 */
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
