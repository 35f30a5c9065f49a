import { describe, expect, test } from 'vitest';
import { HandlerClosedError } from '../../../src/errors/handlers.ts';
import { PerKey } from '../../../src/sharding/keys/per-key.ts';
import { failureOf } from '../failure-of.ts';
import { turns } from './per-key.fixtures.ts';

class Gate {
  open: () => void = () => {};
  readonly opened = new Promise<void>((resolve) => {
    this.open = resolve;
  });
}

describe('per-key tasks', () => {
  test('of one key run sequentially, in order', async () => {
    const tasks = new PerKey();
    const log: string[] = [];
    const gates = [new Gate(), new Gate(), new Gate()];
    const done = gates.map((gate, index) =>
      tasks.run('a', async () => {
        log.push(`begin ${index}`);
        await gate.opened;
        log.push(`end ${index}`);
        return index;
      }),
    );
    for (const gate of [...gates].reverse()) gate.open();
    expect(await Promise.all(done)).toEqual([0, 1, 2]);
    expect(log).toEqual(['begin 0', 'end 0', 'begin 1', 'end 1', 'begin 2', 'end 2']);
    await turns();
    expect(tasks.size).toBe(0);
  });

  test('of different keys run concurrently', async () => {
    const tasks = new PerKey();
    const gate = new Gate();
    const slow = tasks.run('a', () => gate.opened);
    expect(await tasks.run('b', () => 'b')).toBe('b');
    gate.open();
    await slow;
  });

  test('that fail do not affect later tasks', async () => {
    const tasks = new PerKey();
    const thrown = failureOf(
      tasks.run('a', () => {
        throw new RangeError('thrown');
      }),
    );
    const rejected = failureOf(tasks.run('a', () => Promise.reject(new RangeError('rejected'))));
    const fine = tasks.run('a', () => 'fine');
    expect([await thrown, await rejected, await fine]).toMatchObject([
      { message: 'thrown' },
      { message: 'rejected' },
      'fine',
    ]);
  });

  test('that are cancelled while queued reject at once, and never start', async () => {
    const tasks = new PerKey();
    const gate = new Gate();
    const begun: string[] = [];
    const first = tasks.run('a', () => gate.opened);
    const controller = new AbortController();
    const { signal } = controller;
    const second = failureOf(tasks.run('a', () => void begun.push('second'), { signal }));
    const third = tasks.run('a', () => void begun.push('third'));
    controller.abort('enough');
    expect(await second).toBe('enough');
    expect(await failureOf(tasks.run('a', () => 'x', { signal }))).toBe('enough');
    gate.open();
    await Promise.all([first, third]);
    expect(begun).toEqual(['third']);
  });

  test('that are running continue when they are cancelled', async () => {
    const tasks = new PerKey();
    const controller = new AbortController();
    const gate = new Gate();
    const working = tasks.run('a', () => gate.opened.then(() => 'done'), controller);
    controller.abort();
    gate.open();
    expect(await working).toBe('done');
  });

  test('can be queued up to `maxWaiting` for each key, as `hasRoom` reports', async () => {
    const tasks = new PerKey({ maxWaiting: 1 });
    const gate = new Gate();
    expect(tasks.hasRoom('a')).toBe(true);
    const first = tasks.run('a', () => gate.opened);
    expect(tasks.hasRoom('a')).toBe(true);
    const controller = new AbortController();
    const second = failureOf(tasks.run('a', () => {}, controller));
    expect([tasks.hasRoom('a'), tasks.hasRoom('b')]).toEqual([false, true]);
    controller.abort('enough');
    expect([await second, tasks.hasRoom('a')]).toEqual(['enough', true]);
    const third = tasks.run('a', () => {});
    expect(tasks.hasRoom('a')).toBe(false);
    gate.open();
    await Promise.all([first, third]);
  });

  test('that are queued can be rejected together, and `emptied` fires after the last task', async () => {
    const emptied: string[] = [];
    const tasks = new PerKey({ emptied: (key) => void emptied.push(key) });
    const gate = new Gate();
    const first = tasks.run('a', () => gate.opened.then(() => 'done'));
    const others = [1, 2].map(() => failureOf(tasks.run('a', () => 'x')));
    tasks.refuseWaiting('a', 'enough');
    tasks.refuseWaiting('b', 'nobody');
    expect([await Promise.all(others), tasks.has('a'), emptied]).toEqual([
      ...[['enough', 'enough'], true, []],
    ]);
    gate.open();
    expect(await first).toBe('done');
    await turns();
    expect([tasks.has('a'), emptied]).toEqual([false, ['a']]);
  });

  test('are finished on `close()`, which refuses new tasks', async () => {
    const tasks = new PerKey();
    const gate = new Gate();
    const first = tasks.run('a', () => gate.opened);
    const second = tasks.run('a', () => 'second');
    const closed = tasks.close();
    expect(tasks.close()).toBe(closed);
    expect(await failureOf(tasks.run('b', () => 'x'))).toBeInstanceOf(HandlerClosedError);
    expect(new HandlerClosedError().hint).toContain('With fixed `shards`');
    gate.open();
    await closed;
    expect([await first, await second, tasks.size]).toEqual([undefined, 'second', 0]);
    await new PerKey().close();
  });
});
