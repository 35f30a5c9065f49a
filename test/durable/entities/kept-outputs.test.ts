/**
 * When an entity halts, it stores the outputs of the steps that have succeeded, so that `retry`
 * need not call them again.
 */
import { expect, test } from 'vitest';
import { assign } from 'xstate';
import { describe as logLine } from '../../../src/api/reports/log.ts';
import { check, defineKind, migrateAll } from '../../../src/durable/index.ts';
import { type StepOptions, sequence, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

/** An order whose steps run in parallel, and answer when the test says so. */
async function shop(names: readonly string[], options: StepOptions = {}) {
  const calls: string[] = [];
  const aborts: string[] = [];
  const open = new Map<string, { resolve(output: unknown): void; reject(error: Error): void }>();
  /** The steps whose `onDone` throws, and `reminder` for a delay that throws. */
  const bugs = new Set<string>();
  const unlessBuggy = (name: string, changes: object) => {
    if (bugs.has(name)) throw new Error(`a bug after ${name}`);
    return changes;
  };
  const stepOf = (name: string) =>
    step(
      ({ input, signal }) => {
        calls.push(`${name} ${input}`);
        signal.addEventListener('abort', () => aborts.push(`${name} ${signal.reason.reason}`));
        return new Promise((resolve, reject) => open.set(name, { resolve, reject }));
      },
      { retries: 0, ...options },
    );
  const regionOf = (name: string) => ({
    initial: 'calling',
    states: {
      calling: {
        invoke: {
          id: name,
          src: name,
          input: ({ context }: { context: Record<string, unknown> }) => context.cents,
          onDone: {
            target: 'called',
            actions: assign(({ event }) => unlessBuggy(name, { [name]: event.output })),
          },
        },
        after: { 600000: 'expired' },
        on: { cancel: 'cancelled' },
      },
      called: { on: { cancel: 'refunding' } },
      expired: {},
      cancelled: {},
      refunding: {},
    },
  });
  const machine = machineWith(Object.fromEntries(names.map((name) => [name, stepOf(name)])), {
    context: { cents: 70, note: '' },
    type: 'parallel',
    after: { 300000: { actions: assign(() => unlessBuggy('reminder', {})) } },
    on: { look: {} },
    states: Object.fromEntries(names.map((name) => [name, regionOf(name)])) as never,
  });
  const kind = defineKind({ name: 'orders', machine, idleMs: 100 });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'o');
  return {
    site,
    calls,
    aborts,
    bugs,
    open,
    next: defineKind({ name: 'orders', machine, version: 2, migrate: { 1: {} } }),
    state: () => site.snapshot(kind, 'o'),
    command: (name: string, ...args: unknown[]) => site.run(site.of(kind)[name]('o', ...args)),
    post: (type: string) => site.run(site.of(kind).get('o').post({ type })),
    answer: (name: string, result: unknown) => {
      if (result instanceof Error) open.get(name)?.reject(result);
      else open.get(name)?.resolve(result);
      return site.sim.advance(1_000);
    },
  };
}

/** An order whose charge has succeeded, and whose `onDone` has thrown. */
async function halted(options?: StepOptions, output: unknown = 'r-1') {
  const order = await shop(['charge'], options);
  order.bugs.add('charge');
  await order.answer('charge', output);
  expect((await order.state()).halted).toBe('a bug after charge');
  order.bugs.clear();
  return order;
}

test.for([false, true])(
  'after a bug in onDone is fixed, `retry` uses the stored output and does not call the step again (atMostOnce: %s)',
  async (atMostOnce) => {
    const { site, command, state, calls } = await halted({ atMostOnce });
    await site.crash();
    await command('retry');
    expect(await state()).toMatchObject({
      value: { charge: 'called' },
      context: { charge: 'r-1' },
    });
    expect([calls, site.troubles]).toEqual([['charge 70'], []]);
  },
);

test('after `retry`, the stored output of a step runs before the timers and messages that came after it', async () => {
  const { site, command, state, post } = await halted();
  await post('cancel');
  await site.sim.skip(3_600_000);
  await command('retry');
  expect(await state()).toMatchObject({
    value: { charge: 'refunding' },
    context: { charge: 'r-1' },
  });
});

test.for([
  ['retry', undefined],
  ['repair', { note: 'checked' }],
] as const)(
  'if onDone throws again on the stored output, `%s` leaves the entity halted and names `discard`',
  async ([name, changes]) => {
    const { site, command, bugs, calls, state } = await halted();
    bugs.add('charge');
    expect(await command(name, changes)).toMatchObject({
      cause: { message: expect.stringMatching(/^a bug after charge.*outputs: 'discard'/) },
    });
    expect((await state()).halted).toBe('a bug after charge');
    bugs.clear();
    await command('retry');
    expect([calls.length, (await state()).context.charge, site.troubles]).toEqual([1, 'r-1', []]);
  },
);

test('an `atMostOnce` step is not called again while onDone throws, and its stored output is used after the fix', async () => {
  const { command, bugs, calls, state } = await halted({ atMostOnce: true });
  bugs.add('charge');
  expect(await command('retry')).toMatchObject({ reason: 'halted' });
  bugs.clear();
  await command('retry');
  expect([calls.length, (await state()).context.charge]).toEqual([1, 'r-1']);
});

test('the stored output of a step is still used if a `retry` has failed because of an unrelated timer', async () => {
  const { site, command, bugs, calls, state } = await halted();
  let failures = 1;
  bugs.has = (name) => name === 'reminder' && failures-- > 0;
  await site.sim.skip(400_000);
  expect(await command('retry')).toMatchObject({
    cause: { message: expect.stringMatching(/^a bug after reminder/) },
  });
  await command('retry');
  expect([calls.length, (await state()).context.charge]).toEqual([1, 'r-1']);
});

test.for([
  [{ note: 'checked' }, ['charge 70'], []],
  [{ cents: 80 }, ['charge 70', 'charge 80'], [expect.stringContaining('a repair has changed')]],
])(
  "a repair of %j calls a successful step again only if it changes the step's input",
  async ([changes, ...expected]) => {
    const { site, command, calls } = await halted();
    await command('repair', changes);
    expect([calls, site.troubles]).toEqual(expected);
  },
);

test.for([
  ['retry', {}],
  ['retry', { event: { type: 'look' } }],
  ['repair', { note: 'checked' }],
] as const)(
  'after a version change, %s with %j is refused and names both choices',
  async ([name, given]) => {
    const { site, command, calls, next, state } = await halted();
    site.kinds = [next];
    await site.crash();
    expect(await command(name, given)).toMatchObject({
      reason: 'unexpected',
      message: expect.stringMatching(/outputs: 'use'.*outputs: 'discard'/),
    });
    await site.sim.advance(5_000);
    expect([calls.length, (await state()).halted]).toEqual([1, 'a bug after charge']);
    await command('retry', { event: { type: 'cancel' } });
    expect([calls.length, (await state()).value.charge]).toEqual([1, 'cancelled']);
  },
);

test('`check` and `migrateAll` report a stored output of another version, which `retry` then still refuses', async () => {
  const { site, command, calls, next } = await halted();
  const options = { store: site.sim.store };
  const text = '1 will not use the kept output of `charge`, which is from another version';
  const report = { ok: true, warnings: [{ reason: 'dropped', keys: ['o'], text }] };
  expect(await site.sim.settle(check(next, options))).toMatchObject(report);
  site.kinds = [next];
  await site.crash();
  expect(await site.sim.settle(migrateAll(next, options))).toMatchObject({
    ...report,
    migrated: 1,
  });
  expect(await command('retry')).toMatchObject({ reason: 'unexpected' });
  expect([calls.length, site.troubles]).toEqual([1, []]);
});

test('`retry` with an event that leaves the state reports that a stored output is discarded, without quoting the output', async () => {
  const { site, command } = await halted({}, 'secret-receipt');
  await command('retry', { event: { type: 'cancel' } });
  expect(site.troubles).toEqual([expect.stringContaining('no longer waits for that call')]);
  expect(site.troubles.join()).not.toContain('secret-receipt');
});

test('`resolve` overrides the stored output of a step, without a warning', async () => {
  const { site, command, state } = await halted();
  await command('resolve', 'charge', { output: 'corrected' });
  expect([(await state()).context.charge, site.troubles]).toEqual(['corrected', []]);
});

test.for([
  ['is too large', 'x'.repeat(1_100_000)],
  ['is not plain data', { close() {} }],
])(
  'an output that %s is not stored at a halt: that is reported, and only `outputs: "discard"` calls the step again',
  async ([, output]) => {
    const { site, command, calls } = await halted({}, output);
    expect(site.troubles).toEqual([expect.stringContaining('only plain data of up to 1 MiB')]);
    await site.crash();
    for (const options of [{}, { outputs: 'use' }]) {
      expect(await command('retry', options).catch((error) => error)).toMatchObject({
        reason: 'unexpected',
        cause: { message: expect.stringMatching(/could not be kept.*`resolve`.*'discard'/) },
      });
    }
    expect(calls).toHaveLength(1);
    await command('retry', { outputs: 'discard' });
    expect([calls.length, site.troubles.length]).toEqual([2, 1]);
  },
);

test.for([false, true])(
  '`resolve` ends a step whose output could not be kept, without another call (atMostOnce: %s)',
  async (atMostOnce) => {
    const { site, command, state, calls, next } = await halted({ atMostOnce }, { close() {} });
    expect(await site.sim.settle(check(next, { store: site.sim.store }))).toMatchObject({
      ok: true,
    });
    await command('resolve', 'charge', { output: 'r-1' });
    expect(await state()).toMatchObject({
      value: { charge: 'called' },
      context: { charge: 'r-1' },
    });
    expect([calls.length, site.troubles.length]).toEqual([1, 1]);
  },
);

test('a parallel step that succeeds after the entity has halted keeps its output, and needs no `resolve`', async () => {
  const { site, answer, command, state, calls, aborts } = await shop(['a', 'b', 'c']);
  await answer('a', new Error('401'));
  await site.sim.advance(20_000);
  await answer('b', 'late');
  await answer('c', new Error('504'));
  expect(aborts).toEqual([]);
  await site.crash();
  await command('resolve', 'a', { output: 1 });
  expect((await state()).halted).toContain('the outcome of the step "c" is unknown');
  await site.crash();
  await command('resolve', 'c', { output: 3 });
  expect((await state()).context).toMatchObject({ a: 1, b: 'late', c: 3 });
  expect([calls.length, site.troubles]).toEqual([3, []]);
});

test("`resolve` of one step does not call another step again, even if onDone throws on that step's stored output", async () => {
  const { answer, command, state, calls, bugs } = await shop(['a', 'b']);
  await answer('a', new Error('401'));
  await answer('b', 'late');
  bugs.add('b');
  await command('resolve', 'a', { output: 1 });
  expect([calls.length, (await state()).halted]).toEqual([2, 'a bug after b']);
});

test.for([
  ['retry', [], 'b interrupted'],
  ['resolve', ['a', { output: 1 }], 'b interrupted'],
  ['forget', [], 'b cancelled'],
] as const)(
  '%s aborts an attempt that is still running in a halted entity',
  async ([name, args, abort]) => {
    const { answer, command, aborts } = await shop(['a', 'b']);
    await answer('a', new Error('401'));
    await command(name, ...args);
    expect(aborts).toEqual([abort]);
  },
);

test('a running attempt still times out after its entity has halted', async () => {
  const { site, answer, aborts } = await shop(['a', 'b'], { timeoutMs: 10_000 });
  await answer('a', new Error('401'));
  await site.sim.advance(10_000);
  expect(aborts).toEqual(['b timeout']);
});

test('a stopping node waits for an attempt that is still running in a halted entity, and stores its output', async () => {
  const { site, answer, command, state } = await shop(['a', 'b']);
  await answer('a', new Error('401'));
  const stopped = site.sim.node('n1').cluster.stop();
  await site.sim.advance(1_000);
  await answer('b', 'late');
  await site.sim.settle(stopped);
  await site.crash();
  await command('retry');
  expect((await state()).context.b).toBe('late');
});

test('a halted entity stores at most 4 MiB of outputs, and a step beyond that needs `resolve` before a `retry`', async () => {
  const { site, answer, command, calls } = await shop([...'abcdef']);
  await answer('a', new Error('401'));
  for (const name of 'bcdef') await answer(name, 'x'.repeat(1_000_000));
  expect(site.troubles).toEqual([expect.stringMatching(/"f".*at most 4 MiB/)]);
  const refusal = await command('retry').catch((error) => error);
  expect(refusal).toMatchObject({
    cause: { message: expect.stringContaining('the step "f" has succeeded') },
  });
  await command('resolve', 'f', { output: 6 });
  await command('retry');
  expect(calls.slice(6)).toEqual(['a 70']);
});

test('`retry` of a sequence whose `each` selector has thrown does not repeat the preceding step', async () => {
  const calls: unknown[] = [];
  let isFixed = false;
  const machine = sequence()
    .step('load', async () => [calls.push('load')])
    .each(
      'send',
      ({ load }) => (isFixed ? load : JSON.parse('')),
      async () => calls.push('send'),
    )
    .done();
  const kind = defineKind({ name: 'jobs', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'j');
  isFixed = true;
  await site.run(site.of(kind).retry('j'));
  expect(calls).toEqual(['load', 'send']);
});

test('if a timer was due before a step succeeded in a halted entity, `retry` runs the timer first and discards the output', async () => {
  const { site, answer, command, state } = await shop(['a', 'b'], { timeoutMs: 3_600_000 });
  await answer('a', new Error('401'));
  await site.sim.advance(601_000);
  await answer('b', 'too late');
  await command('retry');
  expect((await state()).value.b).toBe('expired');
  expect(site.troubles).toEqual([expect.stringContaining('no longer waits for that call')]);
});

test.for<[string, (store: KindNode['sim']['store']) => void]>([
  ['a lost reply', (store) => store.loseReply('n1')],
  ['a short outage', (store) => store.restart({ downMs: 200 })],
])(
  'a halting entity loses no output if each of its writes suffers %s of the store',
  async ([, fault]) => {
    const { site, answer, command, state, calls, bugs } = await shop(['a', 'b', 'c']);
    bugs.add('a');
    for (const name of 'abc') {
      fault(site.sim.store);
      await answer(name, name);
      await site.sim.advance(3_000);
    }
    bugs.clear();
    await command('retry');
    expect((await state()).context).toMatchObject({ a: 'a', b: 'b', c: 'c' });
    expect([calls.length, site.troubles]).toEqual([3, []]);
  },
);

test.for([false, true])(
  "with `outputs: 'use'`, the entity stays halted until onDone is fixed, and the step is not called again (new version: %s)",
  async (isRaised) => {
    const { site, command, bugs, calls, state, next } = await halted();
    if (isRaised) site.kinds = [next];
    await site.crash();
    bugs.add('charge');
    expect(await command('retry', { outputs: 'use' })).toMatchObject({ reason: 'halted' });
    bugs.clear();
    expect(await command('retry', { outputs: 'use' })).toBe(true);
    expect([calls.length, (await state()).context.charge, site.troubles]).toEqual([1, 'r-1', []]);
  },
);

test("`outputs: 'use'` repeats a failed step that shares its key with a successful one", async () => {
  const { answer, command, calls } = await shop(['a', 'b'], { key: () => 'o' });
  await answer('a', new Error('401'));
  await answer('b', 'late');
  await command('retry', { outputs: 'use' });
  expect(calls).toEqual(['a 70', 'b 70', 'a 70']);
});

test.for(['on loading', 'by migrateAll', 'by a removed migration'])(
  "`outputs: 'use'` does not repeat a step that was renamed %s",
  async (how) => {
    let calls = 0;
    const jobOf = (name: string, json: string) => ({
      name: 'jobs',
      machine: sequence()
        .step(name as 'pay', () => ++calls)
        .done(() => JSON.parse(json)),
    });
    const old = defineKind(jobOf('charge', ''));
    const names = { charge: 'pay' } as const;
    const next = defineKind({
      ...jobOf('pay', '1'),
      version: 2,
      migrate: { 1: { states: names, actors: names } },
    });
    const site = await KindNode.start([old]);
    await site.create(old, 'j');
    site.kinds = [next];
    await site.crash();
    if (how !== 'on loading') await site.sim.settle(migrateAll(next, { store: site.sim.store }));
    const isUnknown = how === 'by a removed migration';
    if (isUnknown) site.kinds = [defineKind({ ...jobOf('pay', '1'), version: 2 })];
    await site.crash();
    const answer = await site.run(site.of(next).retry('j', { outputs: 'use' }));
    expect(String(answer)).toContain(isUnknown ? 'does not match exactly one step' : 'true');
    expect([calls, (await site.snapshot(next, 'j')).value]).toEqual([
      1,
      isUnknown ? 'pay' : 'done',
    ]);
  },
);

test("`outputs: 'discard'` calls again, although the machine would take the output", async () => {
  const { site, command, answer, state } = await halted();
  await command('retry', { outputs: 'discard' });
  await answer('charge', 'r-2');
  expect((await state()).context.charge).toBe('r-2');
  expect(site.troubles).toEqual([expect.stringContaining('the retry has asked for another call')]);
});

test("`outputs: 'discard'` is refused for an atMostOnce step, whose output stays", async () => {
  const { command, calls, state } = await halted({ atMostOnce: true });
  expect(await command('retry', { outputs: 'discard' })).toMatchObject({
    reason: 'unexpected',
    delivered: 'no',
    message: expect.stringContaining('has atMostOnce and has succeeded'),
  });
  await command('retry', { outputs: 'use' });
  expect([calls.length, (await state()).context.charge]).toEqual([1, 'r-1']);
});

test.for([
  [{ outputs: 'keep' }, "outputs must be 'use' or 'discard'"],
  [{ outputs: 'use', event: { type: 'cancel' } }, 'event cannot be combined with outputs'],
] as const)('retry refuses %j', async ([options, text]) => {
  const { command } = await halted();
  expect(await command('retry', options)).toMatchObject({
    name: 'InvalidEntityOptionError',
    message: expect.stringContaining(text),
  });
});

test.for([true, false])(
  'the log line of a halt explains the `outputs` option only if an output is stored (stored: %s)',
  async (isKept) => {
    const { site, bugs, answer } = await shop(['charge']);
    const lines: string[] = [];
    site.sim.node('n1').cluster.events$.subscribe((event) => {
      if (event.type === 'entity.halted') lines.push(logLine(event));
    });
    bugs.add('charge');
    await answer('charge', isKept ? 'r-1' : new Error('401'));
    expect(lines.map((line) => /"charge" is kept.*'use'.*'discard'/.test(line))).toEqual([isKept]);
  },
);
