/** Which of two processes gets a spawn or an ask when the caller names none. */
import { firstValueFrom, map, takeWhile, toArray } from 'rxjs';
import { expect, test } from 'vitest';
import { otherProcess } from '../../support/other-process.ts';

const both = otherProcess({ heartbeatIntervalMs: 200, heartbeatMissThreshold: 100 });
const IDLE = () => null;

test('a spawn on `least` goes to the node with the fewest actors, whether that is the local or the remote one', async () => {
  const { here, actors, there } = both();
  actors.behaviors.register('silent', IDLE);
  const known = () => here.node.cluster.getNode(there)?.processCount;
  expect(known()).toBe(0);
  await actors.spawn('silent');
  expect((await actors.spawn('silent', { on: 'least' })).nodeId).toBe(there);
  for (let more = 0; more < 3; more += 1) await actors.spawn('silent', { on: there });
  // The other node reports its number of actors with its next heartbeat.
  await expect.poll(known).toBe(4);
  expect((await actors.spawn('silent', { on: 'least' })).nodeId).toBe(here.id);
});

test('members of a group are asked round-robin, by fewest pending asks, or by key', async () => {
  const { actors, there } = both();
  let open = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  actors.behaviors.register('near', async (message: string) => {
    if (message === 'wait') await opened;
    return 'near';
  });
  const [near, far] = [
    await actors.spawn('near'),
    await actors.spawn<(message: string) => string>('echo', { on: there }),
  ];
  const group = actors.group<(message: string) => string>('both');
  await group.join(near);
  await group.join(far);
  const answers = async (ask: (n: number) => Promise<string>) =>
    (await Promise.all([0, 1, 2, 3].map(ask))).map((answer) => answer === 'near').sort();
  expect(await answers(() => group.ask('far'))).toEqual([false, false, true, true]);
  const ofKey = await answers(() => group.ask('far', { by: { key: 'one key' } }));
  expect(new Set(ofKey).size).toBe(1);
  const keys = await Promise.all(
    Array.from({ length: 40 }, (_, n) => group.ask('far', { by: { key: `key ${n}` } })),
  );
  expect(new Set(keys)).toEqual(new Set(['near', 'far']));

  // The local member does not answer until `open` is called, so it keeps a pending ask.
  const waiting = [group.ask('wait'), group.ask('wait')];
  expect(await Promise.race(waiting)).toBe('wait');
  for (let next = 0; next < 4; next += 1) {
    expect(await group.ask('far', { by: 'leastPending' })).toBe('far');
  }
  open();
  await Promise.all(waiting);
});

test('a remote observer of rapid changes sees few states, in order, and the last one', async () => {
  const { actors, there } = both();
  const counter = await actors.spawn('counter', { on: there });
  const last = firstValueFrom(
    counter.snapshots$.pipe(
      map((snapshot): number => Object(snapshot).context.count),
      takeWhile((count) => count < 5_000, true),
      toArray(),
    ),
  );
  await counter.snapshot();
  for (let more = 0; more < 5_000; more += 1) counter.send({ type: 'add', by: 1 });
  const counts = await last;
  expect(counts).toEqual([...counts].sort((a, b) => a - b));
  expect(counts.length).toBeLessThan(500);
});
