/** The option `node` of a call. */
import { describe, expect, test } from 'vitest';
import { fail, simulated } from './simulated.ts';
import { drained } from './streaming.ts';

async function world() {
  const made = await simulated(3, { leaveTimeoutMs: 10_000 });
  const { on, outcome, pause, sim } = made;
  const serve = (at: number, more = {}, options = {}) => {
    const slow = () => pause(1_000).then(() => `n${at}`);
    return outcome(
      on(at).serve(
        'users',
        { who: () => `n${at}`, slow, ...more },
        { ifServed: 'replace', ...options },
      ),
    );
  };
  for (const at of [2, 3]) await serve(at, {}, { concurrency: { slow: 1 } });
  return { ...made, serve, node: sim.node('n2').cluster.getLocalNodeId() };
}

describe('a call with `node`', () => {
  test('goes to that replica, whatever its `by`', async () => {
    const { node, tally, users } = await world();
    const ask = (index: number) => users.ask('who', 0, { node, by: { key: `${index}` } });
    expect(await tally(12, ask)).toEqual({ n2: 12 });
  });

  test('can be a stream, and keeps its `meta`', async () => {
    const { node, serve, sim, users } = await world();
    await serve(2, { user: (_: unknown, { meta }: { meta: object }) => meta });
    const stream = users.stream('user', 0, { node, meta: { id: 7 } });
    expect(await sim.settle(drained(stream))).toMatchObject({ items: [{ id: 7 }] });
  });

  test('is not passed on if that replica lacks the method', async () => {
    const { node, outcome, serve, users } = await world();
    await serve(3, { added: () => 'ran' });
    expect(await outcome(users.ask('added', 0, { node }))).toMatchObject({
      reason: 'no_actor',
      hint: 'That node does not serve the method, or is stopping. The call has not run.',
    });
  });

  test('keeps waiting for its slot during a stop, while a balanced call moves', async () => {
    const { node, outcome, sim, users } = await world();
    const calls = [users.ask('slow', 0, { node }), users.stream('slow', 0, { node }).next()];
    const balanced = [users.ask('slow'), users.ask('slow')];
    await sim.advance(100);
    void sim.node('n2').cluster.stop();
    expect(await outcome(Promise.all([...calls, ...balanced]))).toEqual([
      'n2',
      { done: false, value: 'n2' },
      'n3',
      'n3',
    ]);
  });

  test('does not make callers skip the replica when it fails', async () => {
    const { node, serve, tally, users } = await world();
    await serve(2, { fail });
    await serve(3, { fail: () => 'n3' });
    expect(await tally(8, () => users.ask('fail', 0, { node }), 1)).toEqual({ failed: 8 });
    expect(await tally(4, () => users.ask('who'), 1)).toEqual({ n2: 2, n3: 2 });
  });
});

describe('a bad `node`', () => {
  const GONE =
    'That node is gone, is stopping, or does not serve it. `replicas$` lists the nodes that can be called.';

  test.each(['n9@10.0.0.9:4369', '', null])('%j has no replica', async (node) => {
    const { outcome, users } = await world();
    expect(await outcome(users.ask('who', 0, { node: node as string }))).toMatchObject({
      name: 'EmptyGroupError',
      group: 'users.who',
      hint: GONE,
    });
  });

  test('the name of a node gets a hint with its id', async () => {
    const { node, outcome, users } = await world();
    expect((await outcome(users.ask('who', 0, { node: 'n2' }))).message).toBe(
      `The service "users" has no replica on the node "n2". Pass the id of the node, such as "${node}", instead of its name.`,
    );
  });

  test('an object is refused', async () => {
    const { node, outcome, users } = await world();
    expect(await outcome(users.ask('who', 0, { node: { id: node } as never }))).toMatchObject({
      name: 'InvalidArgumentError',
      message: 'Invalid argument: node must be a string: use the `id` of the node',
    });
  });
});
