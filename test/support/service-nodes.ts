/** A gateway and two replicas of the service `users`, for the tests of the tools. */
import { expect, onTestFinished } from 'vitest';
import type { LocalCluster, ServiceCall } from '../../src/index.ts';
import { LocalNode } from './local-node.ts';

const nameIn = (json: string): string => JSON.parse(json).name;

/** Matches the location of the bug in `nameIn`. */
export const BUG_LOCATION = /service-nodes\.ts:6:\d+/;
export const BUG = "TypeError: Cannot read properties of null (reading 'name')";

/** Only the node `bad` has the method `find`, which always throws. No call has been made yet. */
export async function startServiceNodes() {
  const web = await LocalNode.start({ nodeName: 'web' });
  const bad = await LocalNode.start({ nodeName: 'bad', seeds: [web.id] });
  const good = await LocalNode.start({ nodeName: 'good', seeds: [web.id] });
  await expect.poll(() => web.cluster.getConnectedNodes()).toHaveLength(2);
  await bad.cluster.actors.serve('users', { count: () => 1, find: () => nameIn('null') });
  await good.cluster.actors.serve('users', { count: () => 1 });
  await web.cluster.actors.service('users').waitFor('find');
  return { web, bad, good };
}

/** Makes the calls one after the other, and ignores their failures. */
export async function callTimes(
  { actors }: LocalCluster,
  service: string,
  method: string,
  times = 1,
): Promise<void> {
  const handle = actors.service(service);
  for (let count = 0; count < times; count++) await handle.ask(method).catch(() => {});
}

/** Spawns one actor, which joins all these groups. */
export async function joinGroups({ actors }: LocalCluster, ...names: readonly string[]) {
  actors.behaviors.register('member', () => 1);
  const member = await actors.spawn('member');
  await Promise.all(names.map((name) => actors.group(name).join(member)));
}

/** Serves `news`, and leaves three of its calls running, of which two are streams. */
export async function openStreams({ actors }: LocalCluster) {
  const wait = (_: unknown, { signal }: ServiceCall) =>
    new Promise((resolve) => signal.addEventListener('abort', resolve));
  await actors.serve('news', {
    wait,
    async *follow(input, call) {
      yield 'first';
      await wait(input, call);
    },
  });
  const leaving = new AbortController();
  onTestFinished(() => leaving.abort());
  const options = { signal: leaving.signal, timeoutMs: 600_000 };
  const news = actors.service('news');
  news.ask('wait', undefined, options).catch(() => {});
  const streams = [1, 2].map(() => news.stream('follow', undefined, options));
  await Promise.all(streams.map((stream) => stream.next()));
  return streams;
}
