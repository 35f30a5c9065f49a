/** How a node reports an exception of a service's method. */
import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { createActor, createMachine } from 'xstate';
import { Reports } from '../../../src/api/reports/reports.ts';
import { thrownLocationOf } from '../../../src/inspect/bug-location.ts';
import { Reporter } from '../../../src/inspect/reporter.ts';
import { LIMITS } from '../../../src/limits.ts';
import type { Logger, Random } from '../../../src/ports.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

const REQUEST = { input: { password: 'plum-4711' }, meta: { user: { badge: 'fig-0815' } } };

function findUser(message = 'neither plum-4711 nor fig-0815 is known'): Error {
  return new Error(message, { cause: new Error('no row for plum-4711') });
}

function node(logger?: Logger) {
  const clock = new TestClock();
  const lines: string[] = [];
  const random = { bytes: (length: number): Uint8Array => new Uint8Array(length) } as Random;
  const print = (line: string) => void lines.push(line);
  const reports = new Reports({ clock, random, print, warn: () => {} }, () => undefined);
  const config = { nodeName: 'a', secretNames: ['badge'], limits: LIMITS, store: null };
  reports.begin(createActor(createMachine({})), { ...config, logger, inspect: undefined });
  const reporter = new Reporter(clock, 10_000, reports.event.bind(reports));
  const fail = (error: unknown) => reporter.serviceThrew('users', 'get', error, REQUEST);
  return { clock, lines, reports, fail };
}

test('the default log and the recent events locate any error, and hide the secrets of input and meta', () => {
  const { lines, reports, fail } = node();
  fail(findUser());
  const text = reports.news.latest()[0]?.text;
  expect(text).toMatch(
    /^the method get of the service users threw Error: neither \[hidden\] nor \[hidden\] is known: no row for \[hidden\]\. Thrown at findUser \(.*service-threw\.test\.ts:\d+:\d+\)$/,
  );
  expect(lines).toEqual([`chartmesh [SERVICE_THREW] ${text}`]);
});

test('a logger receives a copy of the error with its stack, but without the secrets', () => {
  const calls: unknown[][] = [];
  const log = (...args: unknown[]) => void calls.push(args);
  node({ debug() {}, info() {}, warn() {}, error: log }).fail(findUser());
  expect(calls[0]?.[0]).toMatchObject({
    type: 'service.threw',
    error: { stack: expect.stringMatching(/^Error: neither \[hidden\].*\n +at findUser/) },
  });
  expect(inspect(calls, { depth: 9 })).not.toMatch(/plum|fig-/);
});

test('errors from one line are logged once per interval, and the next line counts the others', () => {
  const { clock, lines, fail } = node();
  for (let id = 0; id < 50; id++) fail(findUser(`no user ${id}`));
  fail(new Error('another line'));
  expect(lines).toHaveLength(2);
  clock.advance(10_000);
  fail(findUser());
  expect(lines.slice(2)).toEqual([
    'chartmesh [SERVICE_THREW] users: 49 more reports suppressed',
    expect.stringContaining('Thrown at findUser'),
  ]);
});

test('a secret is hidden even where the limit on the length of an error would cut it in two', () => {
  const { lines, fail } = node();
  fail(findUser(`${'x '.repeat(493)}plum-4711`));
  expect(lines).toEqual([expect.not.stringContaining('plum')]);
});

test('a thrown string is logged without a location, and without its secrets', () => {
  const { lines, fail } = node();
  fail('bad\nplum-4711');
  expect(lines).toEqual([
    'chartmesh [SERVICE_THREW] the method get of the service users threw bad\\n[hidden]',
  ]);
});

test('a thrown value that cannot be read is still logged, and has no location', () => {
  const { lines, fail } = node();
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  fail(proxy);
  expect(lines).toEqual([expect.stringContaining('a value without a message')]);
  expect(thrownLocationOf(proxy)).toBeUndefined();
});
