/**
 * Plays one seed: episodes of a few random faults among publishing nodes. The rules are checked
 * after each episode, since the gap of a later fault would hide a missing one.
 */
import { createSimulation, type Simulation, seededRandom } from '../../src/testing/index.ts';
import { drawLinks, drawPauseMs, isSlowSeed, type Links, pick, slowDown } from '../slow-links.ts';
import { type Ledger, Observer } from './observer.ts';
import { playScript, SCRIPT, SEED } from './script.ts';

const NAMES = ['n1', 'n2', 'n3'];
const EPISODES = 6;
/**
 * The pauses between actions. They range from none, through the durations of a handshake and of
 * suspecting a peer, to more than the heartbeat timeout.
 */
const PAUSES_MS = [0, 0, 1, 4, 30, 700, 9_000, 20_000];
/** Small, so that a burst fills an outbox. */
const LIMITS = { maxDataQueueBytes: 400_000, maxMessageBytes: 100_000 };

export interface Outcome {
  /** The first broken rule. */
  readonly finding: string | null;
  readonly delivered: number;
  readonly gaps: number;
  /** The messages of a run that has ended without ever reaching the subscriber. */
  readonly unknowable: number;
}

export function play(seed: number): Outcome {
  return new Scenario(seed).play();
}

class Scenario {
  readonly #sim: Simulation;
  readonly #random: { float(): number };
  /** Draws the links and the short pauses of a slow seed. */
  readonly #slowness: { float(): number };
  readonly #links: Links | null;
  readonly #ledger: Ledger = { published: [], observers: new Map(), runs: new Map() };
  readonly #all: Observer[] = [];
  #unknowable = 0;

  constructor(seed: number) {
    const { observers } = this.#ledger;
    this.#random = seededRandom(seed).fork('topics');
    this.#slowness = seededRandom(seed).fork('links');
    this.#links = isSlowSeed(seed) ? drawLinks(this.#slowness, [...NAMES, SCRIPT]) : null;
    this.#sim = createSimulation({
      seed,
      ...(this.#links && { network: this.#links.network }),
      nodes: [
        ...NAMES.map((name) => ({ name, seeds: NAMES.filter((other) => other !== name) })),
        { name: SCRIPT, seeds: [SEED] },
      ],
      config: { limits: LIMITS, reconnectMaxDelayMs: 4_000 },
      ports: (node, { actors }) => {
        actors.runStarts.add(({ self }) => observers.get(node.id)?.begin(self.uid));
        return {};
      },
      onStart: (node) => {
        if (node.name === SCRIPT) return;
        const observer = new Observer(node, this.#ledger);
        observers.set(node.id, observer);
        this.#all.push(observer);
      },
    });
  }

  play(): Outcome {
    let finding = this.#recover();
    for (let episode = 0; episode < EPISODES && finding === null; episode += 1) {
      for (let left = this.#pick([1, 2, 3, 5, 8]); left > 0; left -= 1) this.#disturb();
      finding = this.#recover();
    }
    finding ??= playScript({
      sim: this.#sim,
      names: NAMES,
      pick: (choices) => this.#pick(choices),
      restore: () => this.#restore(),
    });
    finding ??= this.#deploy();
    const [delivered, gaps] = [this.#total('delivered'), this.#total('gaps')];
    return { finding, delivered, gaps, unknowable: this.#unknowable };
  }

  #disturb(): void {
    const sim = this.#sim;
    const a = this.#pick(NAMES);
    const b = this.#pick(NAMES.filter((name) => name !== a));
    const oneWay = this.#pick([true, false]);
    const isOn = sim.node(a).status !== 'off';
    const burst = () => this.#publish(a, 40, this.#pick([30_000, 70_000]));
    this.#pick<() => unknown>([
      () => sim.resetLinks(a, b),
      () => sim.cut(a, b, { oneWay }),
      () => sim.stall(a, b, { oneWay }),
      () => sim.slowReceiver(a, 100_000),
      () => this.#restore(),
      () => isOn && sim.freeze(a),
      () => isOn && sim.kill(a, { power: oneWay }),
      () => sim.stop(a),
      () => sim.start(a),
      burst,
      () => {
        burst();
        sim.stop(a);
      },
    ])();
    this.#mayPause(NAMES);
    for (let round = 0; round < 2; round += 1) {
      sim.run(this.#pick(PAUSES_MS));
      const name = this.#pick([a, b]);
      this.#publish(name, this.#pick([0, 1, 3]), 10);
      this.#running(name)?.cluster.setMetadata({ value: String(this.#random.float()) });
    }
  }

  /** On slow links, one of the nodes may pause for less than the heartbeat timeout. */
  #mayPause(names: readonly string[]): void {
    if (this.#links === null || this.#slowness.float() < 0.5) return;
    const sim = this.#sim;
    const name = pick(this.#slowness, names);
    const { status, isFrozen } = sim.node(name);
    if (status === 'off' || isFrozen) return;
    sim.freeze(name);
    sim.run(drawPauseMs(this.#slowness));
    sim.thaw(name);
  }

  /** Ends the faults of the network. The slow node stays slow. */
  #restore(): void {
    this.#sim.restore();
    if (this.#links) slowDown(this.#sim, this.#links);
  }

  /** Ends all faults, and returns the first broken rule. */
  #recover(): string | null {
    const sim = this.#sim;
    this.#restore();
    sim.thaw();
    sim.run(this.#pick([0, 20_000]) + 1);
    const isSilent = this.#isLossUnreported();
    sim.start(NAMES);
    // Metadata changes while the nodes are in their handshakes.
    for (let step = 0; step < 12; step += 1) {
      sim.run(this.#links?.longestMs ?? 1);
      this.#running(this.#pick(NAMES))?.cluster.setMetadata({ value: `${sim.clock.now()}` });
    }
    sim.run(45_000);
    if (isSilent) return 'a lost node caused no gap';
    if (this.#total('disordered') > 0) return 'a message came twice, or out of order';
    if (this.#isMessageLost()) return 'a message was lost without a gap';
    return this.#areListsRight() ? null : 'the available nodes or their metadata are wrong';
  }

  /** Stops a publisher on a healthy network, on which a node may pause. */
  #deploy(): string | null {
    const before = this.#total('gaps');
    this.#publish('n1', 3, 10);
    this.#sim.stop('n1');
    this.#mayPause(NAMES);
    this.#sim.run(5_000);
    return this.#total('gaps') === before ? null : 'a graceful stop caused a gap';
  }

  #isLossUnreported(): boolean {
    const reporting = () => NAMES.flatMap((name) => [...(this.#running(name)?.unreported ?? [])]);
    // A gap waits until the replaced links of the lost node have been read.
    for (let waitedMs = 0; waitedMs < 20_000 && reporting().length > 0; waitedMs += 100)
      this.#sim.run(100);
    return reporting().length > 0;
  }

  #isMessageLost(): boolean {
    const { observers, published } = this.#ledger;
    for (const { owed } of observers.values()) {
      for (const [index, run] of owed) {
        const message = published[index];
        if (!message || run.met.has(message.run)) return true;
        if (observers.get(message.from)?.run === message.run) return true;
        this.#unknowable += 1;
      }
      owed.clear();
    }
    return false;
  }

  #areListsRight(): boolean {
    const { observers } = this.#ledger;
    return [...observers.values()].every(
      ({ available }) =>
        available.length === NAMES.length - 1 &&
        available.every(
          ({ id, metadata }) =>
            metadata.value === observers.get(id)?.cluster.getLocalNodeInfo().metadata.value,
        ),
    );
  }

  #publish(name: string, count: number, bytes: number): void {
    for (let sent = 0; sent < count; sent += 1) this.#running(name)?.publish(bytes);
  }

  #running(name: string): Observer | undefined {
    const { id, isFrozen, status } = this.#sim.node(name);
    return status === 'running' && !isFrozen ? this.#ledger.observers.get(id) : undefined;
  }

  #total(name: keyof Observer['counts']): number {
    return this.#all.reduce((sum, { counts }) => sum + counts[name], 0);
  }

  #pick<T>(choices: readonly T[]): T {
    return pick(this.#random, choices);
  }
}
