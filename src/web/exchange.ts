/**
 * A request and its reply as the handler's logic sees them. Both the Fetch API and the direct path
 * of `toNode` are adapted to these types, so that each check of a request exists only once.
 */
import type { Clock } from '../ports.ts';
import type { Limits } from './options.ts';

export interface Incoming {
  /** Passed to `caller`. The handler itself reads the body only through `body`. */
  readonly request: Request;
  /** Reads and parses the body, within the handler's limits. @throws Refusal */
  body(): Promise<Readonly<Record<string, unknown>>>;
}

/** The destination of a stream's frames. */
export interface FrameSink {
  /** Returns false if the next frame must wait until `resume` is called again. */
  write(text: string): boolean;
  close(): void;
}

/** A response body that produces frames only while its reader is ready for them. */
export interface FrameSource {
  resume(sink: FrameSink): void;
  /** Called when the reader has left. */
  cancel(): void;
}

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | FrameSource | null;
}

export interface Core {
  readonly limits: Limits;
  readonly clock: Clock;
  /** Never rejects. */
  serve(incoming: Incoming, extra: unknown): Promise<Reply>;
}

/** The logic behind each handler that `web` has returned. A wrapper of a handler has no entry. */
export const cores = new WeakMap<object, Core>();

const encoder = new TextEncoder();

export function responseOf({ status, headers, body }: Reply): Response {
  if (body === null || typeof body === 'string') return new Response(body, { status, headers });
  let sink: FrameSink;
  const frames = new ReadableStream<Uint8Array>(
    {
      start(controller) {
        sink = {
          write(text) {
            controller.enqueue(encoder.encode(text));
            return false;
          },
          close: () => controller.close(),
        };
      },
      pull: () => body.resume(sink),
      cancel: () => body.cancel(),
    },
    { highWaterMark: 0 },
  );
  return new Response(frames, { status, headers });
}
