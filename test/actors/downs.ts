/** Collects the reports of monitors, and waits for them. */
import type { Ref } from '../../src/actors/refs/ref.ts';
import type { Down } from '../../src/index.ts';
import type { ActorEnd } from './actor-pair.ts';

export class Downs {
  readonly all: Down[] = [];
  #waiting: (() => void)[] = [];

  readonly add = (down: Down): void => {
    this.all.push(down);
    for (const look of this.#waiting.splice(0)) look();
  };

  /** The reasons, once there are `count` reports. */
  async reasons(count: number): Promise<readonly string[]> {
    while (this.all.length < count) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    return this.all.map(({ reason }) => reason);
  }
}

/** Monitors an actor, and resolves with the report of its exit. */
export function downOf(end: ActorEnd, ref: Ref): Promise<Down> {
  return new Promise((resolve) => end.node.cluster.actors.monitor(ref, resolve));
}

/** Resolves once all earlier messages between the two nodes have arrived. */
export async function settled(from: ActorEnd, to: ActorEnd): Promise<void> {
  for (const [a, b] of [
    [from, to],
    [to, from],
  ] as const) {
    const name = 'settled';
    if (!b.actors.behaviors.has(name)) b.actors.behaviors.register(name, () => true);
    const ref = await a.actors.spawn(name, { on: b.id });
    await ref.ask('?');
    await ref.stop();
  }
}
