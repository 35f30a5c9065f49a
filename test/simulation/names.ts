/** N1: connected nodes agree on the holder of a name, and the holder is a running actor. */
import type { Ref } from '../../src/actors/refs/ref.ts';
import type { NodeId } from '../../src/membership/node-id.ts';
import type { Scene } from './scene.ts';

/** Few names, so that most are registered several times. */
export const NAMES = ['one', 'two', 'three', 'four'] as const;

export class Names {
  readonly #scene: Scene;
  #given = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** The number of successful registrations. */
  get given(): number {
    return this.#given;
  }

  /** Counts a successful registration. */
  registered(): void {
    this.#given += 1;
  }

  /**
   * Describes each name whose holder is disputed or has stopped, which may be a transient state.
   * Call it only when all nodes are connected.
   */
  unsettled(): ReadonlyMap<string, string> {
    const wrong = NAMES.flatMap((name) => {
      const what = this.#wrong(name);
      return what === null ? [] : [[`name ${name}`, what] as const];
    });
    return new Map(wrong);
  }

  #wrong(name: string): string | null {
    const holders = new Map<string, Ref | undefined>();
    const said: string[] = [];
    for (const { index } of this.#scene.members) {
      const watch = this.#scene.watchOf(index);
      if (watch?.status !== 'running') continue;
      const holder = watch.cluster.actors.whereis(name);
      holders.set(holder?.id ?? 'nobody', holder);
      said.push(`n${index} says ${holder?.id ?? 'nobody'}`);
    }
    if (holders.size > 1) return `who has the name ${name}: ${said.join(', ')}`;
    const [holder] = holders.values();
    if (!holder || this.#isRunning(holder)) return null;
    return `the name ${name} is had by ${holder.id}, which is gone`;
  }

  #isRunning({ nodeId, uid, number }: Ref): boolean {
    return this.#scene.members[indexIn(nodeId)]?.hosts(uid, number) === true;
  }
}

function indexIn(nodeId: NodeId): number {
  return Number(nodeId.slice(1, nodeId.indexOf('@')));
}
