/**
 * The calls that a process runs directly against a store, so that they work without a node that
 * serves the kind. The application names that store with `entities(cluster, { name }, { store })`.
 */
import type { AskOptions } from '../../actors/association/association.ts';
import { checkAskOptions, timeLimitMs, usableSignal } from '../../actors/association/deadlines.ts';
import type { Delivered } from '../../errors/actors.ts';
import { EntityError, type EntityErrorReason } from '../../errors/durable.ts';
import { StoreError } from '../../errors/stores.ts';
import { DURABLE, LISTS } from '../../limits/durable.ts';
import type { Clock, Random } from '../../ports.ts';
import { onAbort } from '../../support/on-abort.ts';
import { pause } from '../../support/timers.ts';
import type { Poster } from '../inbox/poster.ts';
import { type ItemSource, listBacklogs, listItems } from '../keyed/items-query.ts';
import { isLimitName } from '../machine/limit.ts';
import { changeStoredLimit } from '../permits/limit-queries.ts';
import { countDirectly } from '../query/direct-count.ts';
import type { CheckedFilter } from '../query/filter.ts';
import type { Routes } from '../routing/routes.ts';
import { backoffMs } from '../support/backoff.ts';

const GUEST = {
  text: 'no node uses this limit now, so none can check `guestsMayManage`',
  hint: 'Start a worker, or make this call on a node.',
};

/** The parts of a running node or guest. */
interface Running {
  readonly poster: Pick<Poster, 'sessionFor' | 'reader'>;
  readonly routes: Pick<Routes, 'isServed'>;
  readonly isGuest: boolean;
}

export interface DirectHost {
  readonly clock: Clock;
  readonly random: Random;
  /** The kinds that this node does not serve, but whose store the application has named. */
  kinds(): readonly string[];
  /** Resolves once the node runs, and knows whether these kinds are served. Null after a stop. */
  running(kinds: readonly string[]): Promise<Running | null>;
}

export class DirectCalls {
  readonly #host: DirectHost;
  #open = 0;

  constructor(host: DirectHost) {
    this.#host = host;
  }

  /**
   * Whether `count` may be able to answer from the store. It cannot for a `where` filter, because
   * only a node that serves the kind can check that the index covers all entities.
   */
  mayCount(kind: string, { fields, countUpTo }: CheckedFilter): boolean {
    return fields.length === 0 && countUpTo === undefined && this.#host.kinds().includes(kind);
  }

  /** Resolves to null if a node of the kind has to answer. @throws EntityError */
  count(kind: string, filter: CheckedFilter, options?: AskOptions): Promise<number | null> {
    return this.#run([kind], 'no', options, async ({ poster, routes, isGuest }) => {
      // Prefer a node that serves the kind in two cases: for a filter on states, since only such a
      // node applies the migrations, and on a guest, whose database role may only be allowed to
      // post.
      if ((filter.paths || isGuest) && routes.isServed(kind)) return null;
      const store = await poster.sessionFor(kind);
      return store && countDirectly({ store, clock: this.#host.clock }, kind, filter);
    });
  }

  /** Resolves to null if a worker of the queue has to answer. @throws EntityError */
  items(kind: string, args: object, options?: AskOptions) {
    return this.#readItems(kind, options, (source) => listItems(source, args));
  }

  /** Resolves to null if a worker of the queue has to answer. @throws EntityError */
  backlogs(kind: string, args: object, options?: AskOptions) {
    return this.#readItems(kind, options, (source) => listBacklogs(source, args));
  }

  async #readItems<T>(
    name: string,
    options: AskOptions | undefined,
    read: (source: ItemSource) => Promise<T>,
  ): Promise<T | null> {
    if (!this.#host.kinds().includes(name)) return null;
    return this.#run([name], 'no', options, async ({ poster, routes }) => {
      const store = routes.isServed(name) ? null : await poster.sessionFor(name);
      return store && read({ ...poster.reader, kind: { name }, store, maxBytes: Infinity });
    });
  }

  /**
   * Pauses or resumes a limit in the stores of the kinds that no node serves. Resolves to false if
   * none of those stores has a row for the limit. A guest may not change a store directly, so its
   * call is refused, unless `isServed` says that a node has handled the limit.
   *
   * @throws EntityError
   */
  async changeLimit(
    query: 'pause' | 'resume',
    args: { readonly name: string },
    options: AskOptions,
    isServed: boolean,
  ) {
    const { clock, random } = this.#host;
    const [first] = this.#host.kinds();
    if (first === undefined || !isLimitName(args.name)) return false;
    return this.#run(
      this.#host.kinds(),
      'maybe',
      options,
      async ({ poster, routes, isGuest }, isOver) => {
        if (isGuest && isServed) return false;
        const kinds = this.#host.kinds().filter((kind) => !routes.isServed(kind));
        const stores = new Set(await Promise.all(kinds.map((kind) => poster.sessionFor(kind))));
        let isFound = false;
        for (const store of stores) {
          if (!store || (await store.readLimit(args.name)).tag === null || isOver()) continue;
          if (isGuest) throw new EntityError(first, 'not_allowed', 'no', { wording: GUEST });
          await changeStoredLimit(query, args, { store, clock, random });
          isFound = true;
        }
        return isFound;
      },
    );
  }

  /** Runs idempotent work as a query would run: with its timeout, signal, retries and errors. */
  async #run<T>(
    kinds: readonly string[],
    delivered: Delivered,
    options: AskOptions | undefined,
    work: (running: Running, isOver: () => boolean) => Promise<T>,
  ): Promise<T> {
    checkAskOptions(options);
    const { clock } = this.#host;
    const timeoutMs = timeLimitMs(options?.timeoutMs ?? DURABLE.askMs);
    const signal = usableSignal(options?.signal);
    const failure = (reason: EntityErrorReason, cause?: unknown) =>
      new EntityError(kinds[0] ?? '', reason, delivered, { cause, isRepeatable: true });
    if (signal?.aborted) throw failure('cancelled', signal.reason);
    if (this.#open >= LISTS.maxOpen)
      throw failure('overloaded', new RangeError(`${LISTS.maxOpen} calls are under way`));
    let isOver = false;
    let lastError: unknown;
    const attempts = async () => {
      const running = await this.#host.running(kinds);
      for (let failures = 0; running && !isOver; failures += 1) {
        try {
          return await work(running, () => isOver);
        } catch (error) {
          if (error instanceof EntityError) throw error;
          if (error instanceof StoreError && error.reason === 'closed') break;
          if (!(error instanceof StoreError && error.retryable)) throw failure('store', error);
          lastError = error;
        }
        await pause(clock, backoffMs(failures));
      }
      throw failure('stopped');
    };
    this.#open += 1;
    const result = attempts().finally(() => {
      this.#open -= 1;
    });
    return new Promise((resolve, reject) => {
      const ending =
        <V>(settle: (value: V) => void) =>
        (value: V) => {
          isOver = true;
          clock.clearTimeout(timer);
          detach?.();
          settle(value);
        };
      const fail = ending(reject);
      const timer = clock.setTimeout(() => fail(failure('timeout', lastError)), timeoutMs);
      const detach: (() => void) | undefined = signal
        ? onAbort(signal, () => fail(failure('cancelled', signal.reason)))
        : undefined;
      result.then(ending<T>(resolve), fail);
    });
  }
}
