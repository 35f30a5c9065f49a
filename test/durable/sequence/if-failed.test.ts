/** `ifFailed` starts one job for each failure of a sequence. */
import { expect, test } from 'vitest';
import { type AnyKind, defineKind } from '../../../src/durable/index.ts';
import { ifFailed, sequence } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';

type Data = Record<string, unknown>;
type Starts = (data: Data, failure: Data) => { input: Data };

const ALWAYS = { mayFail: 'always', retries: 0 } as const;

/** An export whose step `pack` fails, and the notices that its failures have started. */
class Exports {
  notices: { to?: string }[] = [];
  /** The end of the idempotency key of each call of `pack`. */
  calls: string[] = [];
  isDown = true;
  noticeKind = defineKind({
    name: 'notices',
    machine: sequence<object>()
      .step('send', ({ input }) => void this.notices.push(input))
      .done(),
  });

  parts(options: object = ALWAYS) {
    const pack = ({ key }: { key: string }) => {
      this.calls.push(key.replace(/.*#/, '#'));
      if (this.isDown) throw new Error('disk full');
    };
    return sequence()
      .step('rows', () => 3)
      .step('pack', pack, options);
  }

  kindOf(parts: { done(): AnyKind['machine'] }): AnyKind {
    return defineKind({ name: 'exports', machine: parts.done(), requireNames: true });
  }

  notifying(options?: object, starts: Starts = (data, failure) => ({ input: { data, failure } })) {
    return this.kindOf(ifFailed(this.parts(options), this.noticeKind, starts));
  }

  async start(kind: AnyKind) {
    const site = await KindNode.start([kind, this.noticeKind]);
    await site.create(kind, 'e1', { user: 'ada' });
    return site;
  }

  deploy(site: KindNode, kind: AnyKind) {
    site.kinds = [kind, this.noticeKind];
    return site.crash();
  }
}

test('`ifFailed` starts one job with the data and the outcome of a failed run, also across a crash', async () => {
  const exports = new Exports();
  const site = await exports.start(exports.notifying());
  await site.crash();
  expect(exports.notices).toEqual([
    {
      data: { user: 'ada', rows: 3 },
      failure: { outcome: 'failed', step: 'pack', error: 'disk full' },
    },
  ]);
});

test('`ifFailed` starts no job for a run that succeeds', async () => {
  const exports = new Exports();
  exports.isDown = false;
  const kind = exports.notifying();
  const site = await exports.start(kind);
  expect((await site.snapshot(kind, 'e1')).value).toBe('done');
  expect(exports.notices).toEqual([]);
});

test('a step without `mayFail` halts, and the `ifFailed` job starts only after `resolve` with an error', async () => {
  const exports = new Exports();
  const kind = exports.notifying({ retries: 0 }, (_, { error }) => ({ input: { error } }));
  const site = await exports.start(kind);
  expect(exports.notices).toEqual([]);
  await site.run(site.of(kind).resolve('e1', 'pack', { error: 'given up' }));
  expect(exports.notices).toEqual([{ error: 'given up' }]);
});

test.each([
  ['the default key', {}, 2],
  ["a fixed key with `ifExists: 'keep'`", { key: 'e1', ifExists: 'keep' }, 1],
])(
  'with %s, a run that fails, is retried and fails again starts %j `ifFailed` jobs',
  async (_, start, count) => {
    const exports = new Exports();
    const kind = exports.notifying(ALWAYS, () => ({
      ...start,
      input: { n: exports.calls.length },
    }));
    const site = await exports.start(kind);
    await site.run(site.of(kind).retry('e1', { failed: true }));
    expect(exports.calls).toEqual(['#2', '#2']);
    expect(exports.notices).toHaveLength(count);
    expect(await site.letters()).toEqual([]);
  },
);

test('if `ifFailed` has a fixed key and no `ifExists`, a second failure with a different input becomes a dead letter', async () => {
  const exports = new Exports();
  const kind = exports.notifying(ALWAYS, () => ({ key: 'e1', input: { n: exports.calls.length } }));
  const site = await exports.start(kind);
  await site.run(site.of(kind).retry('e1', { failed: true }));
  expect(exports.notices).toEqual([{ n: 1 }]);
  expect(await site.letters()).toEqual(['notices/e1 exists']);
});

test('a run that has received `cancel` starts no `ifFailed` job when its last attempt fails', async () => {
  const exports = new Exports();
  const kind = exports.notifying({ ...ALWAYS, retries: 1, minDelayMs: 20_000, maxDelayMs: 20_000 });
  const site = await exports.start(kind);
  await site.ask(kind, 'e1', 'cancel');
  await site.sim.advance(30_000);
  expect((await site.snapshot(kind, 'e1')).value).toBe('failed');
  expect(exports.notices).toEqual([]);
});

test('if the `ifFailed` function throws, the run halts, and `retry` repeats the step with the same idempotency key', async () => {
  const exports = new Exports();
  const kind = exports.notifying(ALWAYS, ({ owner }) => ({ input: { to: (owner as Data).name } }));
  const site = await exports.start(kind);
  expect(await site.snapshot(kind, 'e1')).toMatchObject({
    value: 'pack',
    halted: expect.stringContaining("reading 'name'"),
  });
  await exports.deploy(
    site,
    exports.notifying(ALWAYS, ({ user }) => ({ input: { to: user } })),
  );
  await site.run(site.of(kind).retry('e1'));
  expect(exports.calls).toEqual(['#2', '#2']);
  expect(exports.notices).toEqual([{ to: 'ada' }]);
});

test('a deploy adds `ifFailed` to a running job without a migration', async () => {
  const exports = new Exports();
  const options = { ...ALWAYS, retries: 1, minDelayMs: 20_000, maxDelayMs: 20_000 };
  const site = await exports.start(exports.kindOf(exports.parts(options)));
  await exports.deploy(
    site,
    exports.notifying(options, ({ user }) => ({ input: { user } })),
  );
  await site.sim.advance(30_000);
  expect(exports.notices).toEqual([{ user: 'ada' }]);
});

test('`ifFailed` covers later parts, and each call of it starts its own job', async () => {
  const exports = new Exports();
  const first = ifFailed(sequence(), exports.noticeKind, () => ({ input: { to: 'user' } }));
  const skipping = first.step('skipped', () => 1);
  const second = ifFailed(skipping, 'notices', () => [{ input: { to: 'support' } }]);
  const parts = second.step('pack', () => Promise.reject(new Error('disk full')), ALWAYS);
  await exports.start(exports.kindOf(parts));
  expect(exports.notices.map(({ to }) => to).sort()).toEqual(['support', 'user']);
});

test('`reopen` requires the operator to accept that the `ifFailed` job may start again', async () => {
  const exports = new Exports();
  const kind = exports.notifying();
  const site = await exports.start(kind);
  const reopen = (accept: string[]) =>
    site.run(site.of(kind).reopen('e1', { from: 'failed', to: 'pack', accept }));
  expect(String(await reopen(['pack']))).toContain('start:notices');
  await reopen(['pack', 'start:notices']);
  expect(exports.notices).toHaveLength(2);
});

test('`ifFailed` without a kind is refused when the sequence is defined', () => {
  const parts = new Exports().parts();
  // @ts-expect-error: as after a circular import
  expect(() => ifFailed(parts, undefined, () => ({ input: {} })).done()).toThrow('kind');
});

test('the function `ifFailed` refuses a finished machine and a missing function, and shows its arguments', () => {
  const steps = new Exports().parts();
  for (const args of [[steps.done(), 'notices', () => []], [undefined], [steps, 'notices']]) {
    expect(() => Reflect.apply(ifFailed, undefined, args)).toThrow(
      expect.objectContaining({
        name: 'InvalidArgumentError',
        message: expect.stringContaining('ifFailed(steps, kind, '),
      }),
    );
  }
});

test('a wrong result of the function of `start` or `ifFailed` halts the job with an error that names that call', async () => {
  const world = new Exports();
  const wrong = () => ({ key: '', input: {} });
  const starting = world.kindOf(sequence().sleep('wait', 1).start('tell', 'notices', wrong));
  const haltOf = async (kind: AnyKind) =>
    (await (await world.start(kind)).snapshot(kind, 'e1')).halted;
  expect(await haltOf(starting)).toContain('start("tell", "notices") takes a function');
  expect(await haltOf(world.notifying(ALWAYS, wrong))).toContain(
    'ifFailed("notices") takes a function',
  );
});
