import type { Ref } from '../../src/actors/refs/ref.ts';
import { type ActorEnd, spawnOn, startPair } from './actor-pair.ts';

export function groupOf(end: ActorEnd, name = 'workers') {
  return end.node.cluster.actors.group(name);
}

/** Resolves once all updates from one node have reached the other. An ask takes the same path. */
export async function heard(by: ActorEnd, from: ActorEnd): Promise<void> {
  await by.node.cluster.actors.whereis('nobody', { on: from.id });
}

export function failure(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    (value) => {
      throw new Error(`it came to ${String(value)}`);
    },
    (error: unknown) => error,
  );
}

/** Answers with its name, and records sent messages in `heard`. */
export function named(name: string, heard: string[] = []) {
  return (message: unknown, replyTo: unknown) => {
    if (replyTo) return name;
    return heard.push(`${name}: ${String(message)}`);
  };
}

/** Two actors here and one there, which answer with their names: `a`, `b` and `c`. */
export async function startWorkers(config = {}, notes: string[] = []) {
  const { here, there } = await startPair(config);
  const refs: Ref[] = [];
  for (const [name, place] of [
    ['a', here],
    ['b', here],
    ['c', there],
  ] as const) {
    refs.push(await spawnOn(here, place, named(name, notes)));
  }
  // The actors join in reverse, so that the order of `members` cannot come from the order of
  // joining.
  for (const ref of [...refs].reverse()) await groupOf(here).join(ref);
  await heard(there, here);
  const [a, b, c] = refs;
  if (!a || !b || !c) throw new Error('three were started');
  return { here, there, a, b, c };
}

export function idsOf(refs: readonly Ref[]): readonly string[] {
  return refs.map(({ id }) => id);
}
