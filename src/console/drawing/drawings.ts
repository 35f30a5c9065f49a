/** The drawings of charts. Those of a node's own charts are ready, and others take a moment. */
import { LRUCache } from 'lru-cache';
import { MissingPackageError } from '../../errors/sharding.ts';
import type { Chart } from '../../inventory/chart.ts';
import { withElk } from './elk-thread.ts';
import type { Drawing } from './graph.ts';
import { bestLayout, type Width } from './layout.ts';

export interface Drawn {
  readonly chart: Chart;
  /** Null without the package that draws. */
  readonly drawing: Drawing | null;
  /** The command that installs that package. */
  readonly advice: string | null;
}

/** By the hash of the chart. Written by `npm run page:charts`. */
export type ReadyDrawings = Readonly<Record<string, Readonly<Record<Width, { drawing: Drawing }>>>>;

const MAX_KEPT = 200;

export class Drawings {
  readonly #ready: () => Promise<ReadyDrawings>;
  readonly #withElk: typeof withElk;
  readonly #drawn = new LRUCache<string, Promise<Drawing>>({ max: MAX_KEPT });
  /** One chart is drawn at a time, so that drawing takes at most one core from the application. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(ready: () => Promise<ReadyDrawings>, elk = withElk) {
    this.#ready = ready;
    this.#withElk = elk;
  }

  async of(chart: Chart, width: Width): Promise<Drawn> {
    const ready = (await this.#ready())[chart.hash]?.[width].drawing;
    try {
      return { chart, drawing: ready ?? (await this.#draw(chart, width)), advice: null };
    } catch (error) {
      if (!(error instanceof MissingPackageError)) throw error;
      return { chart, drawing: null, advice: `npm install ${error.packageName}` };
    }
  }

  #draw(chart: Chart, width: Width): Promise<Drawing> {
    const key = `${width} ${chart.hash}`;
    const known = this.#drawn.get(key);
    if (known) return known;
    const drawing = this.#queue
      .then(() => this.#withElk((elk) => bestLayout(elk, chart, width)))
      .then((layout) => layout.drawing);
    this.#drawn.set(key, drawing);
    // A failure is not kept, since the package may be installed while the process runs.
    this.#queue = drawing.catch(() => this.#drawn.delete(key));
    return drawing;
  }
}
