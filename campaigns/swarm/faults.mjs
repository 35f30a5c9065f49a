// Injects the faults of a plan, and records when each began and ended.

export class Faults {
  #world;
  /** For each name, resolves when its process can take another fault. */
  #turns = new Map();

  constructor(world) {
    this.#world = world;
  }

  async inject({ type, node: name, forMs }) {
    const world = this.#world;
    const { sim } = world;
    if (!world.nodes.has(name)) return;
    const others = sim.nodes.map((each) => each.name).filter((each) => each !== name);
    const span = (begin, end) =>
      this.#record(type, name, async () => {
        begin();
        await world.sleep(forMs);
        end?.();
      });
    const kill = (power) =>
      span(
        () => this.#exit(name, power),
        () => sim.start(name),
      );
    const setFrozen = (isFrozen) => () => {
      world.nodes.get(name).isFrozen = isFrozen;
      sim[isFrozen ? 'freeze' : 'thaw'](name);
    };
    const freeze = () => span(setFrozen(true), setFrozen(false));
    const stopAll = () => Promise.all(world.workers.map((each) => this.#restart(each.name, forMs)));
    await {
      join: () => this.#join(),
      stop: () => this.#restart(name, forMs),
      stopAll: () => this.#record(type, '', stopAll),
      deploy: () => this.#record(type, '', () => this.#deploy(Math.max(2_000, forMs))),
      crash: () => this.#inTurn(name, () => kill(true)),
      power: () => this.#inTurn(name, () => kill(false)),
      freeze: () => this.#inTurn(name, freeze),
      stall: () => this.#inTurn(name, freeze),
      outage: () => span(() => sim.store.restart({ downMs: forMs })),
      storeCut: () =>
        span(
          () => sim.store.cut(name),
          () => sim.store.heal(name),
        ),
      lostReply: () =>
        span(
          () => sim.store.loseReply(name),
          () => sim.store.restore(),
        ),
      reset: () => span(() => sim.resetLinks(name, others)),
      cut: () =>
        span(
          () => sim.cut(name, others),
          () => sim.heal(name, others),
        ),
    }[type]();
  }

  /** Release 3 is the code of release 1, with migrations from release 2. */
  async #deploy(gapMs) {
    await this.#roll(2, gapMs);
    if (this.#world.plan.options.rollback) await this.#roll(3, gapMs);
  }

  /** Adds a worker of the release, and then replaces the others one by one. */
  async #roll(release, gapMs) {
    const world = this.#world;
    world.release = release;
    await this.#join();
    for (const name of [...world.plan.workers, 'spare']) {
      if (world.nodes.get(name).release === release) continue;
      await world.sleep(gapMs);
      await this.#restart(name, 100);
    }
  }

  async #join() {
    const { nodes, sim } = this.#world;
    if (!nodes.has('spare')) await this.#record('join', 'spare', () => sim.start('spare'));
  }

  #restart(name, downMs) {
    const world = this.#world;
    const restart = async () => {
      const node = world.nodes.get(name);
      node.leftAt = world.now();
      await node.cluster.stop();
      await world.sleep(5);
      this.#exit(name, true);
      await world.sleep(downMs);
      world.sim.start(name);
    };
    return this.#inTurn(name, () => this.#record('stop', name, restart));
  }

  #exit(name, power) {
    const world = this.#world;
    const node = world.nodes.get(name);
    node.exitedAt = world.now();
    node.leftAt = Math.min(node.leftAt, node.exitedAt);
    world.log(`${name} exits`);
    world.sim.kill(name, { power });
    for (const notify of node.onExit) notify();
  }

  /** A process has one fault at a time, and then gets a second to start. */
  #inTurn(name, act) {
    const turn = Promise.resolve(this.#turns.get(name)).then(act);
    this.#turns.set(
      name,
      turn.then(() => this.#world.sleep(1_000)),
    );
    return turn;
  }

  async #record(type, name, act) {
    const world = this.#world;
    const fault = { type, at: world.now(), until: Infinity };
    world.diary.faults.push(fault);
    world.count(`faults: ${type}`);
    world.log(`FAULT ${type} ${name}`);
    await act();
    fault.until = world.now();
    world.log(`FAULT ${type} ${name} is over`);
  }
}
