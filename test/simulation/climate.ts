/** Cuts and degraded network conditions between nodes, at their current addresses. */
import type { Simulation } from '../../src/testing/simulation/simulation.ts';
import type { Plan } from './plan.ts';
import type { Direction, Weather } from './step.ts';

/** Reference-counts cuts, since several may overlap. */
export class Climate {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #cuts = new Map<string, { readonly path: Direction; count: number }>();
  readonly #weather = new Map<string, { readonly path: Direction; readonly weather: Weather }>();
  readonly #slow = new Map<number, number>();

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#slowDown();
  }

  /** Returns true if the path was intact before. */
  cut(path: Direction): boolean {
    const cut = this.#cuts.get(`${path}`) ?? { path, count: 0 };
    this.#cuts.set(`${path}`, cut);
    cut.count += 1;
    if (cut.count > 1) return false;
    this.#sim.network.cutOneWay(...this.#addresses(path));
    return true;
  }

  /** Returns true if this has restored the path. */
  mend(path: Direction): boolean {
    const cut = this.#cuts.get(`${path}`);
    if (!cut) return false;
    cut.count -= 1;
    if (cut.count > 0) return false;
    this.#cuts.delete(`${path}`);
    const [from, to] = this.#addresses(path);
    this.#sim.network.heal(from, to);
    if (this.#cuts.has(`${[path[1], path[0]]}`)) this.#sim.network.cutOneWay(to, from);
    return true;
  }

  setWeather(path: Direction, weather: Weather | null): void {
    const [from, to] = this.#addresses(path);
    if (weather) {
      this.#weather.set(`${path}`, { path, weather });
      this.#sim.network.setConditions(from, to, weather);
    } else if (this.#weather.delete(`${path}`)) this.#resetConditions(path);
  }

  setSlow(node: number, bytesPerSecond: number | null): void {
    if (bytesPerSecond === null) this.#slow.delete(node);
    else this.#slow.set(node, bytesPerSecond);
    this.#sim.network.slowReceiver(this.#address(node), bytesPerSecond);
  }

  /** Reapplies all conditions after the address of a node has changed. */
  moved(): void {
    const { network } = this.#sim;
    network.restore();
    this.#slowDown();
    for (const { path } of this.#cuts.values()) network.cutOneWay(...this.#addresses(path));
    for (const { path, weather } of this.#weather.values()) {
      network.setConditions(...this.#addresses(path), weather);
    }
    for (const [node, bytesPerSecond] of this.#slow) {
      network.slowReceiver(this.#address(node), bytesPerSecond);
    }
  }

  calm(): void {
    this.#cuts.clear();
    this.#weather.clear();
    this.#slow.clear();
    this.#sim.network.restore();
    this.#slowDown();
  }

  /** The latency of the plan's slow node is not a fault, so it outlasts all faults. */
  #slowDown(): void {
    const { nodes, slowNode } = this.#plan;
    if (!slowNode) return;
    for (let other = 0; other < nodes; other += 1) {
      if (other === slowNode.node) continue;
      this.#resetConditions([slowNode.node, other]);
      this.#resetConditions([other, slowNode.node]);
    }
  }

  #resetConditions(path: Direction): void {
    const { slowNode } = this.#plan;
    const isSlow = slowNode !== undefined && path.includes(slowNode.node);
    const conditions = isSlow ? { latencyMs: slowNode.latencyMs } : {};
    this.#sim.network.setConditions(...this.#addresses(path), conditions);
  }

  #addresses([from, to]: Direction): readonly [string, string] {
    return [this.#address(from), this.#address(to)];
  }

  #address(node: number): string {
    return this.#sim.node(`n${node}`).address;
  }
}
