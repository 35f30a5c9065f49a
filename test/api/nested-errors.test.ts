/** The errors inside a `SuppressedError` or an `AggregateError` reach callers and operators. */
import { inspect } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { describe } from '../../src/api/reports/log.ts';
import { jsonText } from '../../src/cli/terminal/printer.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { NOTHING_FOREIGN } from '../../src/durable/record/envelope.ts';
import { eventHash } from '../../src/durable/record/event-hash.ts';
import { RecordCodec } from '../../src/durable/record/record-codec.ts';
import { HandlerError } from '../../src/errors/handlers.ts';
import { explainedText, textOf, thrownText } from '../../src/errors/short-text.ts';
import { sequence } from '../../src/machine.ts';
import { ErrorRedactor } from '../../src/redaction/error-redactor.ts';
import { hidden, isSecretName, shown } from '../../src/redaction/redaction.ts';
import { rooms } from '../../src/rooms/index.ts';
import { readFailure, writeFailure } from '../../src/sharding/envelope/failure.ts';
import { createSimulation } from '../../src/testing/index.ts';

const BOTH = 'An error was suppressed during disposal: no such customer; then rollback failed';
const FIELDS = {
  suppressed: { message: 'no such customer' },
  error: { message: 'rollback failed' },
};

function work(problem = 'no such customer'): never {
  throw new SuppressedError(
    new Error('rollback failed'),
    new Error(problem),
    'An error was suppressed during disposal',
  );
}

function thrownBy(run: () => void): unknown {
  try {
    return run();
  } catch (error) {
    return error;
  }
}

async function start() {
  const sim = createSimulation({ seed: 1, nodes: 1, store: {} });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  return { sim, cluster: sim.node('n1').cluster };
}

const codec = new RecordCodec(NOTHING_FOREIGN);
const sent = (error: unknown) => Object(codec.read(codec.writeAsMessage(error)));
const stored = (error: unknown) => Object(codec.read(codec.write(error)));

test('the caller of a service, an actor, a room or an entity gets both errors', async () => {
  const { sim, cluster } = await start();
  const machine = createMachine({ on: { go: { actions: assign(() => work()) } } });
  const [live, kept] = [
    rooms(cluster, { name: 'rooms', machine }),
    entities(cluster, defineKind({ name: 'kept', machine }), { store: sim.store }),
  ];
  cluster.actors.behaviors.register('worker', () => work());
  await sim.settle(cluster.actors.serve('customers', { work: () => work() }));
  await sim.advance(1_000);
  const calls = [
    cluster.actors.service('customers').ask('work'),
    cluster.actors.spawn('worker').then((actor) => actor.ask('go')),
    live.create('a').then((room) => room.ask({ type: 'go' })),
    kept.create('a').then((entity) => entity.ask({ type: 'go' })),
  ];
  const errors = await sim.settle(Promise.all(calls.map((call) => call.catch(Object))));
  for (const error of errors) expect(inspect(error, { depth: 6 })).toMatch(/no such customer/);
  for (const error of errors) expect(inspect(error, { depth: 6 })).toMatch(/rollback failed/);
});

test('the cause of a failed keyed request keeps both errors', () => {
  const wire = writeFailure(new HandlerError(1, '', { cause: thrownBy(work) }));
  const { cause } = readFailure(JSON.parse(JSON.stringify(wire)));
  expect(cause).toBeInstanceOf(SuppressedError);
  expect(cause).toMatchObject(FIELDS);
});

test("a job's result, its halt and the log of its attempt name both errors", async () => {
  const { sim, cluster } = await start();
  const lines: string[] = [];
  cluster.events$.subscribe((event) => {
    if (event.type === 'step.failed') lines.push(describe(event));
  });
  const create = (name: string, mayFail: 'always' | false) => {
    const machine = sequence()
      .step('run', async (): Promise<void> => work(), { retries: 0, mayFail })
      .done();
    const jobs = entities(cluster, defineKind({ name, machine }), { store: sim.store });
    return sim.settle(jobs.create('a'));
  };
  const [failed, halted] = [await create('failed', 'always'), await create('halted', false)];
  await sim.advance(1_000);
  expect(await sim.settle(failed.result())).toMatchObject({ error: BOTH });
  const [row] = await sim.settle(
    halted.snapshot().then(
      (state) => [state],
      (error) => [error],
    ),
  );
  expect(inspect(row, { depth: 6 })).toContain(BOTH);
  expect(lines).toEqual(new Array(2).fill(expect.stringContaining(BOTH)));
});

test('secrets in nested errors are hidden from callers, loggers, views and commands', async () => {
  const { sim, cluster } = await start();
  const error = new AggregateError([thrownBy(() => work('no customer has password=hunter22'))]);
  await sim.settle(cluster.actors.serve('customers', { work: () => Promise.reject(error) }));
  const outputs = [
    Object(await sim.settle(cluster.actors.service('customers').ask('work').catch(Object))).cause,
    new ErrorRedactor(error).copy(error),
    shown(error, isSecretName),
    hidden(error, isSecretName),
  ];
  for (const output of outputs) {
    expect(inspect(output, { depth: 9 })).toContain('no customer has password=[hidden]');
    expect(inspect(output, { depth: 9 })).not.toContain('hunter22');
  }
});

test('the JSON of a command has the nested errors', () => {
  expect(JSON.parse(jsonText(thrownBy(work)))).toMatchObject(FIELDS);
});

test('a text lists the errors of an AggregateError, and those of several cleanups in order', () => {
  const all = new AggregateError([new Error('a', { cause: 'b' }), 'c', { status: 503 }]);
  expect(textOf(all)).toBe('AggregateError: a: b; c; an object with the status 503');
  const twice = new SuppressedError('third', new SuppressedError('second', 'first', 'm'), 'm');
  expect(explainedText(twice)).toBe('m: first; then second; then third');
});

test('of many long errors, 32 shortened ones are sent, and passing them on keeps the count', () => {
  const many = new AggregateError(new Array(100_000).fill(new Error('x'.repeat(100_000))));
  const { errors } = sent(sent(many));
  expect([errors.length, errors[0].message.length, errors[32]]).toEqual([
    33,
    1_003,
    '99968 more left out',
  ]);
});

test.each([
  ['sent', sent],
  ['stored', stored],
])('cycles, sockets and endless nesting become strings in an error that is %s', (_, carry) => {
  const cyclic = new AggregateError([], 'all');
  cyclic.errors.push(cyclic, new Error('a', { cause: new (class Socket {})() }), () => {});
  expect(carry(cyclic).errors).toMatchObject([
    expect.stringContaining('AggregateError: all'),
    { message: 'a', cause: 'an object without a message' },
    expect.any(String),
  ]);
  let deep: unknown = 'first';
  for (let level = 0; level < 1_000; level += 1) deep = new SuppressedError(deep, deep, 'm');
  expect(inspect(carry(deep), { depth: null }).match(/\[suppressed\]/g)?.length).toBeLessThan(33);
  let wrapped = deep;
  for (let level = 0; level < 55; level += 1) wrapped = [wrapped];
  expect(carry(wrapped)).toHaveLength(1);
});

test('the hash of an event ignores nested errors, as it does in 2.0.0', () => {
  const bare = Object.assign(new Error('all'), { name: 'AggregateError' });
  const error = new AggregateError([new Error('a')], 'all');
  expect(eventHash({ error }, codec)).toBe(eventHash({ error: bare }, codec));
});

test('a nested value without a text does not hide the message of its error', () => {
  const error = new AggregateError([Object.create(null), new Error('refused')], 'all failed');
  expect(thrownText(error)).toBe('all failed: a value without a message was thrown; refused');
});
