import { preview } from '../../errors.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { NodeNames } from './simulated-node.ts';
import type { SimulationRecord } from './simulation-record.ts';

/** The machines of a simulation, by name. */
export class MachineSet {
  readonly all: readonly SimulatedMachine[];
  readonly names: readonly string[];
  readonly #byName: ReadonlyMap<string, SimulatedMachine>;
  readonly #record: SimulationRecord;
  #lastDisagreeing: SimulatedMachine | null = null;

  constructor(all: readonly SimulatedMachine[], record: SimulationRecord) {
    this.all = all;
    this.names = all.map(({ name }) => name);
    this.#byName = new Map(all.map((machine) => [machine.name, machine]));
    this.#record = record;
  }

  get(name: string): SimulatedMachine {
    const machine = this.#byName.get(name);
    if (machine) return machine;
    const known = this.names.join(', ');
    throw this.#record.error('unknown_node', `there is no node ${name}, only ${known}`);
  }

  /**
   * The names of all nodes that share an address, and thus a machine, with one of the named nodes.
   */
  atSameAddresses(names: NodeNames): readonly string[] {
    const addresses = new Set(this.select(names).map(({ address }) => address));
    return this.all.filter(({ address }) => addresses.has(address)).map(({ name }) => name);
  }

  select(names: NodeNames): readonly SimulatedMachine[] {
    if (typeof names !== 'string' && !Array.isArray(names)) {
      const detail = `expected the name of a node or a list, got ${preview(names)}`;
      throw this.#record.error('invalid_argument', detail);
    }
    return (typeof names === 'string' ? [names] : names).map((name) => this.get(name));
  }

  /** The machines with a process that is not frozen. */
  awake(): readonly SimulatedMachine[] {
    return this.all.filter(({ status, isFrozen }) => status !== 'off' && !isFrozen);
  }

  /** All pairs of addresses between the nodes `some` and the nodes `others`. */
  pairs(some: NodeNames, others: NodeNames): readonly (readonly [string, string])[] {
    const there = this.select(others);
    return this.select(some).flatMap((a) =>
      there.filter((b) => a !== b).map((b) => [a.address, b.address] as const),
    );
  }

  /** Describes nodes with missing or unexpected connections; null without any. */
  disagreement(among: NodeNames | undefined): string | null {
    const nodes = this.#expected(among);
    const complaints = nodes.flatMap((node) => disagreementOf(node, nodes) ?? []);
    return complaints.length === 0 ? null : complaints.join('; ');
  }

  /** Whether `disagreement` would return null. This is fast enough to run after every event. */
  agree(among: NodeNames | undefined): boolean {
    const nodes = this.#expected(among);
    // First check the node that failed the last check, because it probably still fails.
    if (this.#lastDisagreeing && nodes.includes(this.#lastDisagreeing)) {
      if (disagreementOf(this.#lastDisagreeing, nodes) !== null) return false;
    }
    this.#lastDisagreeing = nodes.find((node) => disagreementOf(node, nodes) !== null) ?? null;
    return this.#lastDisagreeing === null;
  }

  leftovers(): readonly string[] {
    return this.all.flatMap(({ name, status, timerCount, linkCount }) => {
      if (status !== 'stopped' && status !== 'off') return [`${name} is ${status}`];
      if (timerCount + linkCount === 0) return [];
      return [`${name} leaves ${timerCount} timers and ${linkCount} links`];
    });
  }

  /**
   * Throws if there is no node to wait for, because the check for convergence would then pass
   * trivially.
   */
  assertAnyExpected(among: NodeNames | undefined): void {
    if (this.#expected(among).length > 0) return;
    const all = this.all.map(
      ({ name, isFrozen, status }) => `${name} is ${isFrozen ? 'frozen' : status}`,
    );
    throw this.#record.error('no_process', `no node to wait for is running: ${all.join(', ')}`);
  }

  /** The nodes expected to connect with each other. */
  #expected(among: NodeNames | undefined): readonly SimulatedMachine[] {
    if (among !== undefined) return this.select(among);
    return this.all.filter(({ isExpected }) => isExpected);
  }
}

function disagreementOf(node: SimulatedMachine, all: readonly SimulatedMachine[]): string | null {
  const { name, startError } = node;
  if (startError !== null) return `${name} could not start: ${String(startError)}`;
  if (node.isFrozen) return `${name} is frozen`;
  if (node.isLeaving) return `${name} is about to stop`;
  if (node.status !== 'running') return `${name} is ${node.status}`;
  const connected = new Set<string>(node.cluster.getConnectedNodes().map(({ id }) => id));
  const missing: string[] = [];
  for (const other of all) {
    if (other !== node && !connected.delete(other.id)) missing.push(other.name);
  }
  const extra = [...connected].map((id) => id.slice(0, id.indexOf('@')));
  const words: string[] = [];
  if (missing.length > 0) words.push(`does not see ${missing.join(' and ')}`);
  if (extra.length > 0) words.push(`still sees ${extra.join(' and ')}`);
  return words.length === 0 ? null : `${name} ${words.join(' and ')}`;
}
