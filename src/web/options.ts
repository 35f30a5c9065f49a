/** The options of `web`, and their checks. */

import { otherCopyProblem } from '../errors/copies.ts';
import { A_FUNCTION, type OptionRules, optionProblem, required } from '../errors/option-rules.ts';
import { InvalidWebOptionError } from '../errors/web.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { WEB_LIMITS } from '../limits/web.ts';
import type { Caller } from './caller.ts';
import { checkNames, type Exposure, exposureOf } from './expose.ts';

/**
 * The limits of the web handler in one process. The defaults are in parentheses.
 *
 * - `bodyBytes` (65,536): the size of a request body.
 * - `bodyDepth` (32): the nesting of objects and arrays.
 * - `bodyMs` (10,000): the time to receive a whole body.
 * - `entitiesPerStream` (100): the entities that one browser tab watches. Further ones are
 *   `unavailable`.
 * - `streamsPerCaller` (20): the open streams of one caller.
 * - `streams` (20,000): the open streams of all callers.
 * - `stateBytesPerCaller` (33,554,432): the memory of the states that one caller watches.
 * - `stateBytes` (268,435,456): the memory of the states that all callers watch.
 * - `requestsPerSecond` (50): the sustained request rate of one caller.
 * - `requestBurst` (200): the requests that one caller may make at once, above that rate.
 * - `streamMs` (60,000): the lifetime of a stream.
 * - `pingMs` (15,000): the keep-alive interval of a stream.
 * - `askMs` (10,000): the timeout for an entity's reply, and for its first state in a stream.
 *
 * See `docs/reference/web.md` for how memory is counted, and what happens when a limit is reached.
 */
export type Limits = { readonly [TName in keyof typeof WEB_LIMITS]: number };

export interface WebOptions<TKinds, TExtra> {
  /**
   * Authenticates each request. If it returns no caller, nothing can be read or sent.
   *
   * A stream ends at the caller's `until`, and after `streamMs` at the latest. The client keeps its
   * states while it opens the next stream, for which this function runs again. So a role that this
   * function looks up stays in effect for up to `streamMs` after it is revoked. A permission that
   * the rules read from the context ends with the transition that removes it. After `forget`, the
   * entity is `missing` at once.
   */
  caller(
    request: Request,
    extra: TExtra,
  ): Caller | null | undefined | Promise<Caller | null | undefined>;
  /** The results of `expose`, under the names that clients use. */
  readonly kinds: TKinds;
  /**
   * Other origins whose pages may make requests with cookies (CORS).
   *
   * Requests must be POSTs of JSON. Their `Sec-Fetch-Site` must be `same-origin`, unless their
   * origin is listed here, as in `https://shop.example`. Programs other than browsers send no such
   * header, and pass this check.
   */
  readonly origins?: readonly string[] | undefined;
  /** Overrides some of the default limits. */
  readonly limits?: Partial<Limits> | undefined;
  /**
   * Receives server errors. The client receives only the error's `id`, and not the error itself.
   * Default: a process warning.
   *
   * That warning is `CHARTMESH_WEB_FAILED`. The reason why an entity is `unavailable` is reported
   * in the same way, at most once a second for each kind.
   */
  onError?(error: unknown, id: string): void;
}

export interface Settings {
  readonly exposures: ReadonlyMap<string, Exposure>;
  /** The first kind's `live`, which provides the handler's clock and random source. */
  readonly live: Exposure['live'];
  readonly origins: ReadonlySet<string>;
  readonly limits: Limits;
}

/** @throws InvalidWebOptionError */
export function settingsOf(options: unknown): Settings {
  const rules: OptionRules = {
    caller: required(A_FUNCTION),
    origins: [Array.isArray, 'an array'],
    onError: A_FUNCTION,
  };
  const problem = optionProblem(options, rules, ['kinds', 'limits']);
  if (problem !== null) throw wrong(problem);
  const { kinds, origins = [], limits } = options as WebOptions<unknown, unknown>;
  const exposures = new Map(Object.entries(fieldsOf(kinds)).map(kindOf));
  const [first] = exposures.values();
  if (!first) throw wrong('`kinds` must have at least one result of expose()');
  return {
    exposures,
    live: first.live,
    origins: new Set(origins.map(originOf)),
    limits: limitsOf(limits),
  };
}

const wrong = (reason: string) => new InvalidWebOptionError(reason);

function kindOf([name, exposed]: [string, unknown]): [string, Exposure] {
  const exposure = exposureOf(exposed);
  if (exposure) return [name, exposure];
  const kind = `the kind ${preview(name)}`;
  throw wrong(otherCopyProblem(exposed, kind) ?? `${kind} must be a result of expose()`);
}

/** Refuses `*`, and `null`, which is the origin of every sandboxed frame. */
function originOf(origin: unknown): string {
  const hasForm = typeof origin === 'string' && /^[a-z][\w+.-]*:\/\/[^\s/*]+$/.test(origin);
  if (!hasForm || !URL.canParse(origin)) {
    throw wrong(`an origin must be like 'https://shop.example', got ${preview(origin)}`);
  }
  // The `origin` of a URL is 'null' for the scheme of an app, such as `capacitor:`.
  const { protocol, host } = new URL(origin);
  const sent = `${protocol}//${host}`;
  if (origin === sent) return origin;
  throw wrong(`write the origin ${preview(origin)} as browsers send it: ${preview(sent)}`);
}

function limitsOf(given: unknown): Limits {
  checkNames(given, Object.keys(WEB_LIMITS), 'a limit');
  const changed = Object.entries(fieldsOf(given)).filter(([, value]) => value !== undefined);
  for (const [name, value] of changed) {
    if (typeof value === 'number' && Number.isSafeInteger(value) && value > 0) continue;
    throw wrong(`limits.${name} must be a whole number above 0, got ${preview(value)}`);
  }
  return { ...WEB_LIMITS, ...Object.fromEntries(changed) };
}
