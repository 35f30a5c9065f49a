/**
 * Computes and caches the drawings of charts. Those of a node's own charts are precomputed, and all
 * others are laid out on demand.
 */
import { LRUCache } from 'lru-cache';
import { MissingPackageError } from '../../errors/sharding.ts';
import { fieldsOf } from '../../fields.ts';
import type { Chart } from '../../inventory/chart.ts';
import { withElk } from './elk-thread.ts';
import type { Drawing } from './graph.ts';
import { bestLayout, type Width } from './layout.ts';

export interface Drawn {
  readonly chart: Chart;
  /** Null if there is `advice` or a `failure`. */
  readonly drawing: Drawing | null;
  /** The command that installs `elkjs`, if that package is missing. */
  readonly advice: string | null;
  /** Why the layout has no result. ELK's exception goes to the log, and never to the page. */
  readonly failure?: 'timeout' | 'error';
}

type Outcome = Omit<Drawn, 'chart'>;

export interface DrawingsHost {
  ready(): Promise<ReadyDrawings>;
  /** Called once for each layout that fails. */
  failed(chart: Chart, error: unknown): void;
  /** A monotonic time in milliseconds. */
  now(): number;
}

/** The precomputed drawings, by the hash of their chart. `npm run page:charts` generates them. */
export type ReadyDrawings = Readonly<Record<string, Readonly<Record<Width, { drawing: Drawing }>>>>;

const MAX_KEPT = 200;
/**
 * How long a failure is remembered, so that each visitor does not cost another layout. It expires
 * because a timeout may come from a busy machine.
 */
const FAILURE_KEPT_MS = 600_000;

interface Kept {
  readonly outcome: Promise<Outcome>;
  expiresAt: number;
}

export class Drawings {
  readonly #host: DrawingsHost;
  readonly #withElk: typeof withElk;
  readonly #kept = new LRUCache<string, Kept>({ max: MAX_KEPT });
  /** One chart is drawn at a time, so that drawing takes at most one core from the application. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(host: DrawingsHost, elk = withElk) {
    this.#host = host;
    this.#withElk = elk;
  }

  async of(chart: Chart, width: Width): Promise<Drawn> {
    const ready = (await this.#host.ready())[chart.hash]?.[width].drawing;
    if (ready) return { chart, drawing: ready, advice: null };
    const key = `${width} ${chart.hash}`;
    const known = this.#kept.get(key);
    const kept = known && known.expiresAt > this.#host.now() ? known : this.#enqueue(chart, width);
    this.#kept.set(key, kept);
    return { chart, ...(await kept.outcome) };
  }

  #enqueue(chart: Chart, width: Width): Kept {
    const outcome = this.#queue
      .then(() => this.#withElk((elk) => bestLayout(elk, chart, width)))
      .then(
        ({ drawing }): Outcome => ({ drawing, advice: null }),
        (error: unknown): Outcome => {
          if (error instanceof MissingPackageError) {
            // The package may be installed while the process runs.
            kept.expiresAt = -Infinity;
            return { drawing: null, advice: `npm install ${error.packageName}` };
          }
          kept.expiresAt = this.#host.now() + FAILURE_KEPT_MS;
          this.#host.failed(chart, error);
          const failure = fieldsOf(error).name === 'AbortError' ? 'timeout' : 'error';
          return { drawing: null, advice: null, failure };
        },
      );
    const kept: Kept = { outcome, expiresAt: Infinity };
    this.#queue = outcome;
    return kept;
  }
}
