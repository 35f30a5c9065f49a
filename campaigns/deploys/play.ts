/**
 * One seed of the campaign `deploys`. Nodes stop and start at overlapping times, while all of them
 * call rooms, a singleton and a service with keys. The seed chooses the latencies, and for each round
 * a fault that must cost no state: a broken link, a pause or a reset. A round may also be a crash,
 * which may cost only the states of that node.
 */
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { createSimulation, type SimulatedNode, seededRandom } from '../../src/testing/index.ts';
import { drawLinks, drawPauseMs, pick, slowDown } from '../slow-links.ts';
import { Counters, SINGLETON } from './counters.ts';

/** `first` has no seeds, so the others must find it after a restart. */
const CHANGING = ['first', 'a', 'b', 'c'];
/** This node never stops and keeps all its links, so that a broken link is never a partition. */
const STEADY = 'steady';
const NAMES = [...CHANGING, STEADY];
const ROOM_KEYS = Array.from({ length: 16 }, (_, at) => `room ${at}`);
const KEYS = [...ROOM_KEYS, SINGLETON];
const CALL_KEYS = ['x', 'y', 'z'];
const ROUNDS = 6;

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

interface Counter {
  ask(event: { type: 'add' }): Promise<unknown>;
}

export function play(seed: number): Promise<Outcome> {
  return new Deploys(seed).play();
}

class Deploys {
  readonly #random;
  readonly #sim;
  readonly #handles = new Map<string, Rooms>();
  readonly #singletons = new Map<string, Promise<Counter>>();
  readonly #counters = new Counters((finding, text) => this.#fail(finding, text));
  /** The nodes that were started, and not asked to stop since. */
  readonly #up = new Set<string>();
  /** The number of the last started call of each line. */
  readonly #started = new Map<string, number>();
  /** Until when each link was broken, or one of its two ends paused. */
  readonly #brokenUntil = new Map<string, number>();
  readonly #history: string[] = [];
  #failure: { readonly finding: string; readonly detail: string } | null = null;
  #made = 0;
  #calls = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    const links = drawLinks(this.#random, NAMES);
    this.#sim = createSimulation({
      seed,
      nodes: NAMES.map((name) => ({ name, seeds: name === 'first' ? [] : ['first', STEADY] })),
      network: links.network,
      maxTraceLines: 1,
      onStart: (node) => this.#serve(node),
    });
    this.#sim.clock.checksInvariants = true;
    slowDown(this.#sim, links);
    this.#note(JSON.stringify(links));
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
      if (this.#isRunning(from)) void this.#add(from, this.#pick([SINGLETON, this.#pick(KEYS)]));
      sim.clock.setTimeout(addOften, this.#pick([2, 20, 200, 400]));
    };
    await this.#addToAll();
    addOften();
    for (let round = 0; round < ROUNDS && !this.#failure; round += 1) await this.#round();
    isOver = true;
    await sim.advance(12_000);
    await this.#addToAll();
    await sim.dispose();
    return { finding: null, ...this.#failure, events: this.#counters.events, calls: this.#calls };
  }

  async #round(): Promise<void> {
    const sim = this.#sim;
    const fault = this.#pick(['none', 'link', 'link', 'link', 'pause', 'pause', 'reset', 'crash']);
    if (fault === 'reset') await this.#resetNode();
    else if (fault === 'crash') await this.#crashFirst();
    else if (fault === 'link') await this.#deployBesideBrokenLink();
    else await this.#deploy([], fault === 'pause');
    await sim.waitForConvergence();
    await sim.advance(3_000);
    for (const [link, until] of this.#brokenUntil)
      if (until === Infinity) this.#brokenUntil.set(link, sim.clock.now());
  }

  async #deploy(link: readonly string[], hasPause: boolean): Promise<void> {
    const sim = this.#sim;
    const changes: Promise<unknown>[] = [];
    const changed = new Set<string>();
    for (let left = this.#pick([1, 2, 3, 4]); left > 0; left -= 1) {
      const name = this.#pick([...CHANGING, this.#counters.nodeOf(SINGLETON) ?? STEADY]);
      // A node that stops without a link to a room's next owner loses that room, and reports it.
      if (name === STEADY || changed.has(name) || (this.#up.has(name) && link.includes(name)))
        continue;
      changed.add(name);
      this.#rush();
      await sim.advance(this.#pick([0, 100]));
      if (this.#up.has(name)) changes.push(this.#stop(name, this.#pick([null, 0, 500, 8_000])));
      else this.#start(name);
      await sim.advance(this.#pick([0, 5, 50, 500]));
    }
    if (hasPause) await this.#pause();
    await sim.settle(Promise.all(changes));
    await sim.advance(this.#pick([500, 5_000]));
  }

  async #deployBesideBrokenLink(): Promise<void> {
    await this.#deploy(await this.#breakLink(), false);
    this.#note('heal');
    this.#sim.heal();
  }

  /** Pauses any process, which may be stopping or starting. */
  async #pause(): Promise<void> {
    const sim = this.#sim;
    const name = this.#pick(NAMES.filter((each) => sim.node(each).status !== 'stopped'));
    // A node that starts while no seed finishes a handshake forms a cluster of its own.
    const isLastSeed = name === STEADY && !this.#up.has('first');
    const pauseMs = Math.min(drawPauseMs(this.#random), isLastSeed ? 2_500 : Infinity);
    this.#note(`pause ${name} for ${pauseMs} ms`);
    for (const other of NAMES) this.#brokenUntil.set(`${[name, other].sort()}`, Infinity);
    sim.freeze(name);
    await sim.advance(pauseMs);
    sim.thaw(name);
  }

  /** Resets all links of one node once, as a firewall does. */
  async #resetNode(): Promise<void> {
    const name = this.#pick([...this.#up, this.#counters.nodeOf(SINGLETON) ?? STEADY]);
    const others = NAMES.filter((other) => other !== name);
    this.#note(`reset all links of ${name}`);
    for (const other of others) this.#brokenUntil.set(`${[name, other].sort()}`, Infinity);
    this.#sim.resetLinks(name, others);
    await this.#sim.advance(5_000);
  }

  /** The first node crashes after it has run steadily, and the others have to find it again. */
  async #crashFirst(): Promise<void> {
    if (!this.#up.has('first')) return;
    await this.#sim.advance(16_000);
    this.#note('kill first');
    this.#up.delete('first');
    this.#sim.kill('first');
    this.#counters.crashed('first');
    await this.#sim.advance(this.#pick([0, 3_000, 20_000]));
    this.#start('first');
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
    const machine = this.#counters.machineOn(name);
    this.#handles.set(name, rooms(cluster, { name: 'lots', machine, input: (key) => key }));
    cluster.actors.behaviors.register(SINGLETON, machine);
    cluster.events$.subscribe((event) => {
      if (event.type === 'warning' && event.code === 'CHARTMESH_STATE_LOST')
        this.#note(`${name}: ${event.message}`);
    });
    const work = (call: Call) => {
      this.#callStarted(call, name);
      return new Promise<void>((resolve) => clock.setTimeout(resolve, this.#pick([5, 50, 150])));
    };
    cluster.onStatusChange((status) => {
      if (status !== 'running') return;
      cluster.actors.serve('desk', { work }, { concurrency: { work: 2 } }).catch(() => {});
      const offered = cluster.actors.singleton(SINGLETON, { handOver: true, input: SINGLETON });
      offered.catch(() => {});
      this.#singletons.set(name, offered);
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
    const { status, isFrozen } = this.#sim.node(name);
    return this.#up.has(name) && status === 'running' && !isFrozen;
  }

  async #addToAll(): Promise<void> {
    for (const key of KEYS) {
      if (await this.#sim.settle(this.#add(STEADY, key))) continue;
      this.#fail(`${key === SINGLETON ? 'the singleton' : 'a room'} stays unavailable`, key);
    }
  }

  /** Resolves to whether the machine has acknowledged the event. */
  async #add(from: string, key: string): Promise<boolean> {
    try {
      const counter =
        key === SINGLETON ? await this.#singletons.get(from) : this.#handles.get(from)?.get(key);
      return (await counter?.ask({ type: 'add' })) !== undefined;
    } catch {
      return false;
    }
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
    this.#failure ??= {
      finding,
      detail: [this.#history[0], ...this.#history.slice(1).slice(-12)].join('\n'),
    };
  }

  #pick<T>(choices: readonly T[]): T {
    return pick(this.#random, choices);
  }
}
