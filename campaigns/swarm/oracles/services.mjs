// A steady service keeps up although it shares its limit with a backlog (docs/entities/limits.md).
import { SERVICES } from '../app/services.mjs';
import { endOf, faultsIn, isHarsh } from './excuses.mjs';
import { timeOf } from './names.mjs';

/** With only an equal share, the last chats wait twice as long. */
const MAX_WAIT_MS = 2_000;
/**
 * The manual promises that a steady service keeps up, and no particular wait. The chats get their
 * permits one contended write after another, and never make up the wait from that time. So a slow
 * store adds up to this many of its round trips.
 */
const ROUND_TRIPS = 40;

export function judgeServices(world) {
  const { serviceJobs: jobs, serviceCalls: calls } = world.diary;
  for (const { job } of jobs)
    if (!calls.some((call) => call.job === job)) world.find('a job of a service never runs', job);
  for (const { job, at } of calls) {
    const running = calls.filter((call) => call.at <= at && at < endOf(call));
    // A stopping node gives its permits back while an aborted call still runs.
    const isExceeded = running.filter(({ node }) => node.leftAt > at).length > SERVICES.concurrency;
    if (isExceeded && !isHarsh(world, at, at))
      world.find('services exceed their limit', `${job} at ${timeOf(at)}`);
  }
  const chats = calls.filter(({ name }) => name === 'chats');
  const maxWaitMs = MAX_WAIT_MS + ROUND_TRIPS * (world.plan.options.storeMs || 0);
  for (const { job, createdAt, at } of chats) {
    if (faultsIn(world, chats[0].createdAt, at).length > 0) continue;
    world.count('limits: steady calls whose wait was checked');
    if (at - createdAt > maxWaitMs)
      world.find(
        'a steady service falls behind a backlog',
        `${job} waited ${timeOf(at - createdAt)}`,
      );
  }
}
