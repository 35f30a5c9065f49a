/** The open streams of a handler, within its limits. */
import { ClusterError, preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { WEB } from '../limits/web.ts';
import { countPageStream } from '../system/page-streams.ts';
import type { Caller } from './caller.ts';
import type { Settings } from './options.ts';
import { Refusal, type Report } from './refusal.ts';
import { type Memory, Stream, type Wanted } from './stream.ts';
import { HeldStates } from './views/held-states.ts';
import { KeptViews } from './views/kept-views.ts';
import type { Views } from './views.ts';
import { isKey } from './writes.ts';

type Limit =
  'entitiesPerStream' | 'streams' | 'streamsPerCaller' | 'stateBytes' | 'stateBytesPerCaller';

const TOO_LARGE = 'so further entities are unavailable. Watch fewer or smaller entities';
const NO_PATCHES = 'so its page gets progress reports only when they are stored';
const CONSEQUENCES: Readonly<Record<Limit, string>> = {
  entitiesPerStream: 'so further entities are unavailable. Watch fewer entities in one page',
  streams: 'so further streams are refused',
  streamsPerCaller:
    'so further streams are refused. Behind a proxy that does not pass on a disconnect, each closed page counts until `streamMs` is over',
  stateBytes: TOO_LARGE,
  stateBytesPerCaller: TOO_LARGE,
};

class StreamLimitError extends ClusterError {
  readonly code = 'WEB_STREAM_LIMIT';
  readonly hint = 'Raise the named limit in the option `limits` of web().';

  constructor(limit: Limit, value: number, caller: string, share: number) {
    const bound = `${share < 1 ? `${100 * share}% of ` : ''}limits.${limit} (${value})`;
    const consequence = share < 1 ? NO_PATCHES : CONSEQUENCES[limit];
    super(`A stream of the caller ${preview(caller)} exceeds ${bound}, ${consequence}`);
  }
}

interface CallerStreams {
  /** By the id of their client. The stream of a client without an id has a key of its own. */
  readonly byClient: Map<string | symbol, Stream>;
  readonly states: HeldStates;
}

export class Streams {
  readonly #settings: Settings;
  readonly #kinds: ReadonlyMap<string, Views>;
  readonly #report: Report;
  readonly #open = new Set<Stream>();
  readonly #states = new HeldStates();
  readonly #views: KeptViews;
  readonly #byCaller = new Map<string, CallerStreams>();
  readonly #reportedAt = new Map<string, number>();

  constructor(settings: Settings, kinds: ReadonlyMap<string, Views>, report: Report) {
    this.#settings = settings;
    this.#views = new KeptViews(settings, 'streams');
    this.#kinds = kinds;
    this.#report = report;
  }

  /** @throws Refusal */
  open(
    caller: Caller,
    { entities, poll, client, patches, changes, partial }: Readonly<Record<string, unknown>>,
    request: Request,
    wasLate: boolean,
  ): Stream['body'] {
    const { id } = caller;
    const takesPart = partial === true;
    const wanted = this.#wanted(this.#served(entities, id, takesPart));
    const clientId = clientIdOf(client);
    // A client has one stream at a time, and some proxies do not pass on that it closed the last.
    this.#byCaller.get(id)?.byClient.get(clientId)?.end();
    const own: CallerStreams = this.#byCaller.get(id) ?? {
      byClient: new Map(),
      states: new HeldStates(),
    };
    const hasRoom =
      this.#isWithin('streams', this.#open.size + 1, id) &&
      this.#isWithin('streamsPerCaller', own.byClient.size + 1, id);
    if (!hasRoom) throw new Refusal('too_many_streams');
    const end = () => stream.end();
    const stream = new Stream(caller, this.#settings, this.#memoryOf(id, own.states), () => {
      // This closure also keeps `request` from being garbage-collected. If Node.js collected it,
      // its signal would never abort.
      request.signal.removeEventListener('abort', end);
      if (this.#open.delete(stream)) countPageStream(-1);
      own.byClient.delete(clientId);
      if (own.byClient.size === 0) this.#byCaller.delete(id);
    });
    this.#open.add(stream);
    countPageStream(1);
    own.byClient.set(clientId, stream);
    this.#byCaller.set(id, own);
    request.signal.addEventListener('abort', end);
    const takes = { takesPatches: patches === true, takesChanges: changes === true };
    if (request.signal.aborted) end();
    else stream.begin(wanted, { isPoll: poll === true, wasLate, takesPart, ...takes });
    return stream.body;
  }

  endAll(): void {
    for (const stream of [...this.#open]) stream.end();
  }

  /**
   * The entities within `entitiesPerStream`. A client that has not asked for a partial response
   * would wait for the others forever, so its request is refused.
   *
   * @throws Refusal
   */
  #served(entities: unknown, caller: string, takesPart: boolean): readonly unknown[] {
    if (!Array.isArray(entities)) throw new Refusal('bad_request');
    const { entitiesPerStream } = this.#settings.limits;
    if (!takesPart && entities.length > entitiesPerStream) throw new Refusal('too_large');
    const isWithin = this.#isWithin('entitiesPerStream', entities.length, caller);
    return isWithin ? entities : entities.slice(0, entitiesPerStream);
  }

  /**
   * Parses the list of entities. An entity that is named twice is watched once. An invalid key
   * counts as a missing entity, so that it does not fail the other entities of the page.
   */
  #wanted(entities: readonly unknown[]): readonly Wanted[] {
    const wanted = new Map<string, Wanted>();
    for (const [at, entity] of entities.entries()) {
      const { kind, key } = fieldsOf(entity);
      if (typeof kind !== 'string' || typeof key !== 'string') throw new Refusal('bad_request');
      const id = JSON.stringify([kind, key]);
      wanted.set(id, { id, at, kind, key, views: isKey(key) ? this.#kinds.get(kind) : undefined });
    }
    return [...wanted.values()];
  }

  #memoryOf(caller: string, own: HeldStates): Memory {
    const all = this.#states;
    const fits = (id: unknown, bytes: number, share = 1) => {
      own.resize(id, bytes);
      all.resize(id, bytes);
      return (
        this.#isWithin('stateBytesPerCaller', own.bytes, caller, share) &&
        this.#isWithin('stateBytes', all.bytes, caller, share)
      );
    };
    return {
      views: this.#views,
      hold: (id) => {
        own.hold(id);
        all.hold(id);
      },
      release: (id) => {
        own.release(id);
        all.release(id);
      },
      fits,
      fitsProgress: (id, bytes) => fits(id, bytes, WEB.patchShare),
    };
  }

  /**
   * Whether the value is within the limit. An exceeded limit is logged, since only the operator can
   * raise it.
   */
  #isWithin(limit: Limit, value: number, caller: string, share = 1): boolean {
    const { limits, live } = this.#settings;
    if (value <= limits[limit] * share) return true;
    const now = live.clock.now();
    const topic = `${limit} ${share}`;
    if (now - (this.#reportedAt.get(topic) ?? Number.NEGATIVE_INFINITY) >= WEB.limitReportMs) {
      this.#reportedAt.set(topic, now);
      this.#report(new StreamLimitError(limit, limits[limit], caller, share));
    }
    return false;
  }
}

/** @throws Refusal */
function clientIdOf(client: unknown): string | symbol {
  if (client === undefined) return Symbol();
  if (typeof client === 'string' && client.length <= WEB.maxOnceLength) return client;
  throw new Refusal('bad_request');
}
