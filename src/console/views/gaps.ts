/**
 * Lists the reasons why a view may be incomplete, so that users do not mistake missing data for an
 * empty list.
 */

import { silentIn } from '../../operations/inventory/totals.ts';
import { atMost } from '../../support/timers.ts';
import { titleOf } from '../problems/sentences.ts';
import { type Call, totalOf } from './call.ts';
import { NO_WORKER, type Scene } from './world.ts';

/**
 * Names the nodes that have not answered. They may run actors, or serve kinds, that no other node
 * has.
 */
export function silentNodes({ counts, names }: Scene): readonly string[] {
  const silent = silentIn(counts.nodes).map((node) => names.get(node) ?? node);
  return silent.length > 0 ? [`no answer from ${silent.join(', ')}`] : [];
}

/**
 * Names the kinds that the store has not counted. Their indexed fields, feeds and dead letters are
 * unknown too.
 */
export function uncountedKinds({ counts, isVacant }: Scene): readonly string[] {
  if (isVacant) return [NO_WORKER];
  const silent = counts.machines.flatMap(({ machine, total, isCounting }) =>
    total === null && !isCounting ? `the store of ${titleOf(machine)} has not answered` : [],
  );
  const isCounting = counts.machines.some((each) => each.isCounting);
  return isCounting ? [...silent, 'some kinds are still being counted'] : silent;
}

/** A read of a store that is known to be slow may hold up a poll for this long. */
const SLOW_READ_MS = 3_000;

/** Rejects early while the kind's store is slow, so that the view says so instead of hanging. */
export async function unlessSlow<T>(call: Call, machine: string, read: Promise<T>): Promise<T> {
  if (totalOf(call, machine)?.countedAt === undefined) return read;
  const slow = new Error(`the store of ${titleOf(machine)} does not answer in time`);
  await atMost(call.world.clock, SLOW_READ_MS, read);
  // A read that has settled wins the race.
  return Promise.race([read, Promise.reject(slow)]);
}

/** For a view that is built from the counts of all kinds. */
export function gapsIn(scene: Scene): readonly string[] {
  const late = scene.counts.machines.flatMap(({ machine, countedAt }) => {
    if (countedAt === undefined) return [];
    const seconds = Math.round((scene.now - countedAt) / 1_000);
    return `the store of ${titleOf(machine)} does not answer in time, so its counts are ${seconds} s old`;
  });
  return [...silentNodes(scene), ...uncountedKinds(scene), ...late];
}
