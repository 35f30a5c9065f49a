/**
 * One seed of the campaign `deploys`. Nodes stop and start at overlapping times, often beside one
 * broken link, while all of them call rooms and a service with keys.
 */
import { assign, createMachine, fromCallback } from 'xstate';
import { reply } from '../../src/machine.ts';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { createSimulation, type SimulatedNode, seededRandom } from '../../src/testing/index.ts';

/** `first` has no seeds, so the others must find it after a restart. */
const CHANGING = ['first', 'a', 'b', 'c'];
/** This node never stops and keeps all its links, so that a broken link is never a partition. */
const STEADY = 'steady';
const NAMES = [...CHANGING, STEADY];
const ROOM_KEYS = Array.from({ length: 16 }, (_, at) => `room ${at}`);
const CALL_KEYS = ['x', 'y', 'z'];
const ROUNDS = 5;

export interface Outcome {
  readonly finding: string | null;
  readonly detail?: string;
  readonly events: number;
  readonly calls: number;
}

interface Call {
  /** The caller's process, and the key. */
  readonly line: string;
  readonly from: string;
  readonly number: number;
  readonly at: number;
}

export function play(seed: number): Promise<Outcome> {
  return new Deploys(seed).play();
}

class Deploys {
  readonly #random;
  readonly #sim;
  readonly #handles = new Map<string, Rooms>();
  /** The nodes that were started, and not asked to stop since. */
  readonly #up = new Set<string>();
  /** The nodes that run each room. */
  readonly #copies = new Map(ROOM_KEYS.map((key) => [key, new Set<string>()]));
  /** The counts with which each room has acknowledged its events. */
  readonly #counts = new Map(ROOM_KEYS.map((key) => [key, new Set<unknown>()]));
  /** The number of the last started call of each line. */
  readonly #started = new Map<string, number>();
  /** Until when each link was broken, by its two ends. */
  readonly #brokenUntil = new Map<string, number>();
  readonly #history: string[] = [];
  #failure: { readonly finding: string; readonly detail: string } | null = null;
  #made = 0;
  #calls = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#sim = createSimulation({
      seed,
      nodes: NAMES.map((name) => ({ name, seeds: name === 'first' ? [] : ['first', STEADY] })),
      network: { latencyMs: { min: 0.1, max: this.#pick([1, 10, 40]) } },
      maxTraceLines: 1,
      onStart: (node) => this.#serve(node),
    });
  }

  async play(): Promise<Outcome> {
    const sim = this.#sim;
    for (const name of NAMES) this.#start(name);
    await sim.waitForConvergence();
    await sim.advance(3_000);
    let isOver = false;
    const addOften = () => {
      if (isOver) return;
      const from = this.#pick(NAMES);
      if (this.#isRunning(from)) void this.#add(from, this.#pick(ROOM_KEYS));
      sim.clock.setTimeout(addOften, this.#pick([2, 20, 200, 400]));
    };
    for (const key of ROOM_KEYS) await sim.settle(this.#add(STEADY, key));
    addOften();
    for (let round = 0; round < ROUNDS && !this.#failure; round += 1) await this.#round();
    isOver = true;
    await sim.advance(12_000);
    for (const key of ROOM_KEYS) {
      if (!(await sim.settle(this.#add(STEADY, key)))) this.#fail('a room stays unavailable', key);
    }
    await sim.dispose();
    const events = [...this.#counts.values()].reduce((sum, { size }) => sum + size, 0);
    return { finding: null, ...this.#failure, events, calls: this.#calls };
  }

  async #round(): Promise<void> {
    const sim = this.#sim;
    const link = this.#random.float() < 0.5 ? await this.#breakLink() : null;
    const changes: Promise<unknown>[] = [];
    const changed = new Set<string>();
    for (let left = this.#pick([1, 2, 3, 4]); left > 0; left -= 1) {
      const name = this.#pick(CHANGING);
      // A node that stops without a link to a room's next owner loses that room, and reports it.
      if (changed.has(name) || (this.#up.has(name) && link?.includes(name))) continue;
      changed.add(name);
      this.#rush();
      await sim.advance(this.#pick([0, 100]));
      if (this.#up.has(name)) changes.push(this.#stop(name, this.#pick([null, 0, 500, 8_000])));
      else this.#start(name);
      await sim.advance(this.#pick([0, 5, 50, 500]));
    }
    await sim.settle(Promise.all(changes));
    await sim.advance(this.#pick([500, 5_000]));
    if (link) {
      this.#note('heal');
      sim.heal();
    }
    await sim.waitForConvergence();
    await sim.advance(3_000);
    if (link) this.#brokenUntil.set(`${link}`, sim.clock.now());
  }

  /** The link either falls silent, or is also reset. One of its ends may have yet to start. */
  async #breakLink(): Promise<readonly string[]> {
    const one = this.#pick(CHANGING);
    const other = this.#pick(CHANGING.filter((name) => name !== one));
    const link = [one, other].sort();
    const isReset = this.#random.float() < 0.5;
    this.#note(`${isReset ? 'reset' : 'cut'} ${link}`);
    this.#brokenUntil.set(`${link}`, Infinity);
    if (isReset) this.#sim.resetLinks(one, other);
    this.#sim.cut(one, other);
    await this.#sim.advance(this.#pick([0, 20, 3_000, 14_000, 20_000]));
    return link;
  }

  #start(name: string): void {
    this.#note(`start ${name}`);
    this.#up.add(name);
    this.#sim.start(name);
  }

  async #stop(name: string, restartMs: number | null): Promise<void> {
    const sim = this.#sim;
    this.#note(`stop ${name}`);
    this.#up.delete(name);
    await sim.node(name).cluster.stop();
    await new Promise<void>((resolve) => sim.clock.setTimeout(resolve, restartMs ?? 0));
    sim.kill(name);
    if (restartMs !== null) this.#start(name);
  }

  #serve({ name, cluster, clock }: SimulatedNode): void {
    const census = fromCallback<{ type: string }, string>(({ input: key }) => {
      const copies = this.#copies.get(key)?.add(name) ?? new Set();
      if (copies.size > 1) this.#fail('a room is forked', `${key} runs on ${[...copies]}`);
      return () => copies.delete(name);
    });
    const machine = createMachine(
      {
        types: {} as { context: { key: string; count: number }; input: string },
        context: ({ input }) => ({ key: input, count: 0 }),
        invoke: { id: 'census', src: 'census', input: ({ context }) => context.key },
        on: {
          add: {
            actions: [
              assign({ count: ({ context }) => context.count + 1 }),
              reply(({ context }: { context: { count: number } }) => context.count),
            ],
          },
        },
      },
      { actors: { census } },
    );
    this.#handles.set(name, rooms(cluster, { name: 'lots', machine, input: (key) => key }));
    cluster.events$.subscribe((event) => {
      if (event.type === 'warning' && event.code === 'CHARTMESH_STATE_LOST')
        this.#note(`${name}: ${event.message}`);
    });
    const work = (call: Call) => {
      this.#callStarted(call, name);
      return new Promise<void>((resolve) => clock.setTimeout(resolve, this.#pick([5, 50, 150])));
    };
    cluster.onStatusChange((status) => {
      if (status === 'running')
        cluster.actors.serve('desk', { work }, { concurrency: { work: 2 } }).catch(() => {});
    });
  }

  /** Calls each key faster than a replica works, so that a change of the replicas meets a backlog. */
  #rush(): void {
    const from = this.#pick([...this.#up]);
    for (let ms = 0; ms < 600; ms += 20) {
      for (const key of CALL_KEYS) this.#sim.clock.setTimeout(() => this.#call(from, key), ms);
    }
  }

  #call(from: string, key: string): void {
    if (!this.#isRunning(from)) return;
    const { cluster, lives } = this.#sim.node(from);
    this.#made += 1;
    const line = `${key} from ${from} in its run ${lives}`;
    const call: Call = { line, from, number: this.#made, at: this.#sim.clock.now() };
    cluster.actors
      .service('desk')
      .ask('work', call, { by: { key } })
      .catch(() => {});
  }

  #isRunning(name: string): boolean {
    return this.#up.has(name) && this.#sim.node(name).status === 'running';
  }

  /** Resolves to whether the room has acknowledged the event. */
  async #add(from: string, key: string): Promise<boolean> {
    const room = this.#handles.get(from)?.get(key);
    const count = await room?.ask({ type: 'add' }).catch(() => undefined);
    if (count === undefined) return false;
    // After the loss of an acknowledged event, a later one gets the same count.
    const counts = this.#counts.get(key);
    if (counts?.has(count)) this.#fail('a room is forked', `${key} has counted to ${count} twice`);
    counts?.add(count);
    return true;
  }

  #callStarted({ line, from, number, at }: Call, on: string): void {
    this.#calls += 1;
    const last = this.#started.get(line) ?? 0;
    this.#started.set(line, Math.max(last, number));
    // A suspect replica holds no key, so a call that was stuck in a broken link may be overtaken.
    const wasStuck = at <= (this.#brokenUntil.get(`${[from, on].sort()}`) ?? -1);
    if (number <= last && !wasStuck)
      this.#fail('a key is reordered', `${line}: ${number} starts on ${on} after ${last}`);
  }

  #note(text: string): void {
    this.#history.push(`${Math.round(this.#sim.clock.now())} ms: ${text}`);
  }

  #fail(finding: string, text: string): void {
    this.#note(text);
    this.#failure ??= { finding, detail: this.#history.slice(-12).join('\n') };
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.#random.float() * choices.length)] as T;
  }
}
