/** Reads the cluster while somebody looks at the page, and for nobody else. */
import { textOf, thrownText } from '../../errors/short-text.ts';
import { stuckAfterMs } from '../../inventory/stuck-rule.ts';
import type { Clock, Timer } from '../../ports.ts';
import { contentOf, type World, withFindings } from './content.ts';
import { type Insight, insightOf } from './insight.ts';
import { readMesh, shortNames, withLosses } from './mesh.ts';
import { isInstance, type Place } from './place.ts';
import { titleOf } from './sentences.ts';
import type { ClusterCounts, Source } from './source.ts';
import { type Content, type Reader, Stream } from './stream.ts';

const ROUND_MS = 1_000;
/** Looking into single instances costs more than counting. */
const INSIGHT_MS = 10_000;
/** States whose stuck instances are compared, in all. */
const MAX_INSIGHTS = 20;

interface Watched {
  readonly place: Place;
  readonly stream: Stream;
  /** What it has shown last. */
  last: Content;
}

type Steps = ReadonlyMap<string, Readonly<Record<number, number>>>;

export class Watch {
  readonly #source: Source;
  readonly #clock: Clock;
  readonly #cluster: string;
  readonly #watched = new Map<string, Watched>();
  readonly #insights = new Map<string, { readonly at: number; readonly found?: Insight }>();
  #world: World | null = null;
  #edges: Steps = new Map();
  /** Why the last look at the cluster has failed. */
  #problem: string | null = null;
  #timer: Timer = null;
  #isBusy = false;

  /** `cluster`: its name for people. */
  constructor(source: Source, clock: Clock, cluster: string) {
    this.#source = source;
    this.#clock = clock;
    this.#cluster = cluster;
  }

  /** The returned function ends the stream of the reader. */
  follow(place: Place, reader: Reader): () => void {
    const key = JSON.stringify([
      place.machine,
      place.state,
      place.key,
      place.node,
      place.field,
      place.value,
    ]);
    const watched = this.#watched.get(key) ?? { place, stream: new Stream(), last: {} };
    this.#watched.set(key, watched);
    watched.stream.add(reader);
    this.#soon(0);
    return () => {
      watched.stream.remove(reader);
      if (!watched.stream.isUsed && this.#watched.get(key) === watched) this.#watched.delete(key);
    };
  }

  stop(): void {
    this.#watched.clear();
    this.#clock.clearTimeout(this.#timer);
  }

  #soon(ms: number): void {
    if (this.#isBusy) return;
    this.#clock.clearTimeout(this.#timer);
    this.#timer = this.#clock.setTimeout(() => void this.#round(), ms);
  }

  async #round(): Promise<void> {
    if (this.#watched.size === 0) return;
    this.#isBusy = true;
    const steps = await this.#look();
    await Promise.all([...this.#watched.values()].map((each) => this.#show(each, steps)));
    this.#isBusy = false;
    this.#soon(ROUND_MS);
  }

  /** Returns the edges that instances have taken since the last round. */
  async #look(): Promise<Steps> {
    try {
      const source = this.#source;
      const [counts, news] = await Promise.all([source.counts(), source.news()]);
      const mesh = withLosses(await readMesh(source, counts), news);
      const names = shortNames(mesh.nodes);
      const commonIn = (machine: string, state: string) => this.#commonIn(machine, state, counts);
      const now = this.#clock.wallNow();
      const around = { now, counts, mesh, names, news, commonIn, cluster: this.#cluster };
      this.#world = withFindings(around);
      this.#problem = null;
      const before = this.#edges;
      this.#edges = new Map(counts.machines.map(({ machine, edges }) => [machine, edges]));
      return differences(before, this.#edges);
    } catch (error) {
      // The page goes on with what it knows, and says so.
      this.#problem = textOf(error);
      return new Map();
    }
  }

  async #show(watched: Watched, steps: Steps): Promise<void> {
    const { place, stream } = watched;
    const world = this.#world;
    const news = { now: this.#clock.wallNow(), problem: this.#problem ?? undefined };
    if (!world) return stream.push(news);
    const { machine = '', state } = place;
    const insight = state === undefined ? undefined : this.#insight(machine, state, world.counts);
    try {
      const content = await contentOf(place, world, this.#source, insight);
      const taken = isInstance(place) ? undefined : steps.get(machine);
      stream.push({ ...news, ...content }, taken && Object.entries(taken));
      watched.last = content;
    } catch (error) {
      stream.push({ ...watched.last, ...news, problem: thrownText(error) });
    }
  }

  #commonIn(machine: string, state: string, counts: ClusterCounts): string | undefined {
    const [shared] = this.#insight(machine, state, counts)?.shared ?? [];
    if (!shared) return undefined;
    const [same, all] = shared.stuck;
    return `${same} of ${all} ${titleOf(machine)} looked at have ${shared.field} ${shared.value}`;
  }

  /** The last result at once; a new one is for a later round. */
  #insight(machine: string, state: string, counts: ClusterCounts): Insight | undefined {
    const key = `${machine} ${state}`;
    const known = this.#insights.get(key);
    const now = this.#clock.wallNow();
    if (known && now - known.at < INSIGHT_MS) return known.found;
    if (!known && !this.#hasRoom(now)) return undefined;
    this.#insights.set(key, { ...known, at: now });
    const total = counts.machines.find((each) => each.machine === machine);
    const { states = {} } = total ?? {};
    const stuckMs = stuckAfterMs(states[state]?.usualMs ?? null, states[state]?.declaredMs);
    insightOf(this.#source, { machine, state, stuckMs, states }, now).then(
      (found) => this.#insights.set(key, { at: now, found }),
      () => {},
    );
    return known?.found;
  }

  /** Forgets the states that nothing asks for any more. */
  #hasRoom(now: number): boolean {
    for (const [key, { at }] of this.#insights) {
      if (now - at > 2 * INSIGHT_MS) this.#insights.delete(key);
    }
    return this.#insights.size < MAX_INSIGHTS;
  }
}

function differences(before: Steps, after: Steps): Steps {
  return new Map(
    [...after].flatMap(([machine, edges]) => {
      const earlier = before.get(machine);
      if (!earlier) return [];
      const taken = Object.entries(edges)
        .map(([edge, count]) => [edge, count - (earlier[Number(edge)] ?? 0)] as const)
        // A node that has gone takes its counts along.
        .filter(([, count]) => count > 0);
      return taken.length > 0 ? [[machine, Object.fromEntries(taken)]] : [];
    }),
  );
}
