/** Turns the items of a stream into server-sent events, at the pace of the client. */

import { emptiedByJson } from '../client/json.ts';
import { ServiceError } from '../errors/service.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { WEB, WEB_LIMITS } from '../limits/web.ts';
import type { Clock, Timer } from '../ports.ts';
import type { ItemSource } from '../services/item-source.ts';
import { doneWithin } from '../support/timers.ts';
import { SLICE_MS } from '../transport/time-slices.ts';
import type { FrameSink, FrameSource } from './exchange.ts';

/** The clients of language models skip `[DONE]`, and fail at any other data that is not JSON. */
const END = 'event: end\ndata: [DONE]\n\n';
const FAILED = 'event: failed\n';
const COMMENT = ':\n\n';

/**
 * Has the fields that the `ai` SDK shows as an error. Only a `ServiceError` is meant for callers.
 */
function failedFrame(delivered: unknown, error?: unknown): string {
  const { code, message = 'The stream has failed.' } = ServiceError.is(error) ? error : {};
  return `${FAILED}data: ${JSON.stringify({ type: 'error', errorText: message, code, delivered })}\n\n`;
}

export class EventFrames implements FrameSource {
  readonly #source: ItemSource;
  readonly #report: (error: unknown) => void;
  readonly #clock: Clock;
  /** Set while the client is ready for a frame. */
  #sink: FrameSink | undefined;
  #wake = () => {};
  #timer: Timer;
  #hasRead = false;
  #state: 'open' | 'unread' | 'over' = 'open';

  /** Set if the sink has no limit of its own for a client that stops reading. */
  limitsStalls = false;
  /** Set if the source is one call, whose error says whether anything has run. */
  isCall = false;

  constructor(source: ItemSource, report: (error: unknown) => void, clock: Clock) {
    this.#source = source;
    this.#report = report;
    this.#clock = clock;
  }

  /** Resolves when the response should begin. Rejects at an earlier failure, if `mayReject`. */
  async start(mayReject: boolean): Promise<void> {
    const first = mayReject ? this.#read() : this.#read().catch(this.#failed);
    const hasArrived = await doneWithin(WEB.firstEventMs, first, this.#clock).catch((error) => {
      const hasLeft = this.#state === 'over';
      this.cancel();
      if (!hasLeft) throw error;
    });
    // A framework may drop a response without cancelling its body, as Hono does for HEAD.
    this.#endUnlessRead();
    void this.#copy(first.catch(this.#failed), hasArrived);
  }

  resume(sink: FrameSink): void {
    if (this.#state === 'unread') this.#end(sink, failedFrame('maybe'));
    this.#sink = sink;
    this.#after(WEB_LIMITS.pingMs, () => this.#write(sink, COMMENT));
    this.#wake();
  }

  cancel(): void {
    const close = async () => this.#source.close();
    if (this.#state === 'open') close().catch(() => {});
    this.#state = 'over';
    this.#clock.clearTimeout(this.#timer);
    this.#wake();
  }

  /** One loop reads all items, so that a generator keeps the async context of its request. */
  async #copy(first: Promise<string>, hasArrived: unknown): Promise<void> {
    // The comment makes the server send the headers.
    let frame = hasArrived ? await first : COMMENT;
    let pausedAt = this.#clock.now();
    for (;;) {
      while (!this.#sink && this.#state === 'open') {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
      if (!this.#sink || this.#state !== 'open') return;
      if (frame === END || frame.startsWith(FAILED)) return this.#end(this.#sink, frame);
      this.#write(this.#sink, frame);
      // A source without I/O and a quick client would otherwise hold the event loop until the end.
      if (this.#clock.now() - pausedAt >= SLICE_MS) {
        await new Promise<void>((resolve) => this.#clock.afterPoll(resolve));
        pausedAt = this.#clock.now();
        if (this.#state !== 'open') return;
      }
      frame = await (frame === COMMENT ? first : this.#read().catch(this.#failed));
    }
  }

  async #read(): Promise<string> {
    const { done, value } = await this.#source.next();
    this.#hasRead = true;
    return done ? END : `data: ${JSON.stringify(value, refuseLoss) ?? null}\n\n`;
  }

  readonly #failed = (error: unknown): string => {
    if (this.#state === 'open') this.#report(error);
    if (this.#hasRead || ServiceError.is(error)) return failedFrame('yes', error);
    return failedFrame((this.isCall && fieldsOf(error).delivered) || 'maybe');
  };

  #write(sink: FrameSink, frame: string): void {
    this.#clock.clearTimeout(this.#timer);
    this.#sink = undefined;
    if (sink.write(frame)) this.resume(sink);
    else if (this.limitsStalls && !this.#sink) this.#endUnlessRead();
  }

  #endUnlessRead(): void {
    this.#after(WEB.stalledMs, () => {
      this.cancel();
      this.#state = 'unread';
    });
  }

  #end(sink: FrameSink, last: string): void {
    this.cancel();
    sink.write(last);
    sink.close();
  }

  #after(delayMs: number, run: () => void): void {
    this.#clock.clearTimeout(this.#timer);
    if (this.#state !== 'open') return;
    this.#timer = this.#clock.setTimeout(run, delayMs);
    this.#clock.unref?.(this.#timer);
  }
}

function refuseLoss(name: string, value: unknown): unknown {
  const lost = emptiedByJson(value);
  if (lost === undefined) return value;
  const what = name === '' ? 'An item' : `The field ${preview(name)} of an item`;
  throw new TypeError(`${what} is ${lost}, which JSON cannot hold. Convert it to plain data.`);
}
