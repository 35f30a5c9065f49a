import { describe, expect, test } from 'vitest';
import * as handlerErrors from '../../../src/errors/handlers.ts';
import { HandlerError } from '../../../src/errors/handlers.ts';
import * as carrierErrors from '../../../src/errors/sharding.ts';
import * as errors from '../../../src/errors/sharding.ts';
import { ShardingError, UnknownFailureError } from '../../../src/errors/sharding.ts';
import { thrownText } from '../../../src/errors/short-text.ts';
import { ClusterError } from '../../../src/errors.ts';
import { readFailure, writeFailure } from '../../../src/sharding/envelope/failure.ts';
import { ALL } from './failure.fixtures.ts';

describe('the errors of keyed requests:', () => {
  test.each(ALL)(
    '%s has a hint and a code, and survives serialization',
    (error, delivered, retryable) => {
      expect(error).toBeInstanceOf(ClusterError);
      expect(error).toMatchObject({ delivered, retryable, name: error.constructor.name });
      expect(error.hint).toMatch(/^[A-Z].*\.$/);
      expect(error.code).toMatch(/^[A-Z_]+$/);
      const wire: unknown = JSON.parse(JSON.stringify(writeFailure(error)));
      const arrived = readFailure(wire);
      expect(arrived.constructor).toBe(error.constructor);
      expect(plain(arrived)).toEqual(plain(error));
    },
  );

  test('every exported error class is covered by the list in this test', () => {
    const classes = Object.values({ ...errors, ...handlerErrors, ...carrierErrors }).filter(
      (value) => value !== ShardingError && value.prototype instanceof ShardingError,
    );
    const known = new Set<unknown>(ALL.map(([error]) => error.constructor));
    // Only an unknown code creates this error.
    known.add(UnknownFailureError);
    expect(classes.filter((value) => !known.has(value))).toEqual([]);
    expect(new Set(ALL.map(([{ code }]) => code)).size).toBe(known.size - 1);
  });

  test('an error with a code of a later release is decoded as an UnknownFailureError', () => {
    const failure = { code: 'MOVED', message: 'the shard has moved', delivered: 'no' };
    const error = readFailure(failure);
    expect(error).toBeInstanceOf(UnknownFailureError);
    expect(error).toMatchObject({
      ...{ remoteCode: 'MOVED', delivered: 'no', retryable: false },
      message: 'the shard has moved ("MOVED")',
    });
  });
});

describe('when an error is sent to another node, its cause', () => {
  test('keeps its class and its own cause if it is an error of this package', () => {
    const inner = new HandlerError(4, 'boom', { cause: new RangeError('far') });
    const arrived = readFailure(writeFailure(new HandlerError(3, 'nested', { cause: inner })));
    expect(arrived.cause).toBeInstanceOf(HandlerError);
    expect(arrived.cause).toMatchObject({
      shard: 4,
      cause: { name: 'RangeError', message: 'far' },
    });
  });

  test('is sent with its name, message and code, but no stack', () => {
    const thrown = Object.assign(new TypeError('bad'), { code: 'E_BAD', secret: 'x' });
    const wire = writeFailure(new HandlerError(3, 'bad', { cause: thrown }));
    expect(wire.cause).toEqual({ name: 'TypeError', message: 'bad', code: 'E_BAD' });
    expect(JSON.stringify(wire)).not.toContain('.ts:');
  });

  test('is cut off after a few levels if it is circular', () => {
    const loop: Error & { cause?: unknown } = new Error('loop');
    loop.cause = loop;
    const wire = writeFailure(new HandlerError(3, 'loop', { cause: loop }));
    expect(JSON.stringify(wire).split('"loop"').length).toBe(5);
    expect(readFailure(wire)).toBeInstanceOf(HandlerError);
  });

  test.each<readonly [string, unknown]>([
    ['has a name without a text', Object.assign(new Error('x'), { name: { toString: 5 } })],
    ['has a message that is none', Object.assign(new Error('x'), { message: 5n })],
    [
      'throws when it is looked at',
      new Proxy(new Error('x'), {
        get: () => {
          throw new Error('no');
        },
        getPrototypeOf: () => {
          throw new Error('no');
        },
      }),
    ],
    [
      'has a cause that throws',
      Object.defineProperty(new Error('x'), 'cause', {
        get: () => {
          throw new Error('no');
        },
      }),
    ],
    ['is a symbol', Symbol('x')],
    ['is null', null],
  ])('does not break serialization even if it %s', (_name, thrown) => {
    const error = new HandlerError(3, thrownText(thrown), { cause: thrown });
    const arrived = readFailure(JSON.parse(JSON.stringify(writeFailure(error))));
    expect(arrived).toBeInstanceOf(HandlerError);
    expect(arrived.message).toMatch(/^The handler of shard 3 failed: ./);
  });

  test('and its message are truncated to 1,000 characters, and the message is made well-formed Unicode', () => {
    const thrown = new Error(`${'ž'.repeat(2_000)}`);
    const failure = writeFailure(
      new HandlerError(3, `\ud800${'x'.repeat(5_000)}`, { cause: thrown }),
    );
    expect(failure.message).toHaveLength(1_003);
    expect(failure.message.isWellFormed()).toBe(true);
    expect(failure.cause?.message).toBe(`${'ž'.repeat(1_000)}...`);
  });
});

/** The fields that must arrive. */
function plain(error: ShardingError): object {
  const { stack, cause: below, ...fields } = error;
  const told = below instanceof Error ? { name: below.name, message: below.message } : undefined;
  return { ...fields, message: error.message, cause: told };
}
