import type { ServerResponse } from 'node:http';
import { finished, Readable } from 'node:stream';
import type { ServiceStream } from 'chartmesh';

/** Rejects only if the stream fails before its first item, while a status can still be sent. */
export async function sendEvents(response: ServerResponse, stream: ServiceStream<unknown>) {
  response.setHeader('content-type', 'text/event-stream');
  response.setHeader('x-accel-buffering', 'no'); // nginx would otherwise hold the events back.
  finished(response, () => stream.return()); // Cancels the call if the client leaves.
  const first = await stream.next().catch((error) => {
    if (!response.destroyed) throw error;
  });
  if (first) Readable.from(events(first)).pipe(response);

  async function* events({ done, value }: IteratorResult<unknown>) {
    try {
      if (!done) yield `data: ${JSON.stringify(value)}\n\n`;
      for await (const item of stream) yield `data: ${JSON.stringify(item)}\n\n`;
      yield 'event: end\ndata:\n\n';
    } catch (error) {
      if (!response.destroyed) console.error(String(error));
      yield 'event: failed\ndata:\n\n';
    }
  }
}
