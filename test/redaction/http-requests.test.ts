/** The errors and responses of HTTP clients, in the form that axios gives them. */
import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { logEvent } from '../../src/api/reports/log.ts';
import { hiddenFacts } from '../../src/durable/executor/transition-facts.ts';
import { hidden, isSecretName, shown } from '../../src/redaction/redaction.ts';

const config = {
  method: 'post',
  url: 'https://bank.test/pay?sig=s3cr3t',
  headers: { 'x-signature': 's3cr3t' },
  data: '<pw>s3cr3t</pw>',
};
const response = { status: 500, headers: {}, data: { id: 7 }, config };
const error = Object.assign(new Error('Request failed'), { status: 500, config, response });
const line = { method: 'post', url: 'https://bank.test/pay?sig=[hidden]' };

test('redaction reduces the HTTP request inside an axios error or response to its method and URL', () => {
  const kept = { status: 500, headers: {}, data: { id: 7 }, config: line };
  expect(shown({ response }, isSecretName)).toEqual({ response: kept });
  expect(hidden({ failure: error }, isSecretName)).toMatchObject({
    failure: { message: 'Request failed', config: line, response: kept },
  });
  expect(inspect(hidden({ failure: error }, isSecretName), { depth: 9 })).not.toContain('s3cr3t');
});

test.each([{ output: response }, { error }])(
  'a history entry stores no headers or body of the HTTP request inside an axios response or error (case %#)',
  (fields) => {
    const { bytes } = hiddenFacts({ type: 'ended', ...fields }, [], isSecretName);
    expect(Buffer.from(bytes).toString()).toContain(line.url);
    expect(Buffer.from(bytes).toString()).not.toContain('s3cr3t');
  },
);

test('redaction keeps an HTTP request that is ordinary data of an event', () => {
  const event = { type: 'webhook', request: config };
  expect(hidden(event, isSecretName)).toEqual(event);
});

test.each([
  ['an error', error],
  ['a cause', new Error('no payment', { cause: error })],
  ['one of several errors', new AggregateError([error])],
  ['a thrown response', response],
])(
  "the `logger` receives %s from an HTTP client without the request's headers and body",
  (_, thrown) => {
    const logged: unknown[] = [];
    const log = (...parts: unknown[]) => void logged.push(parts);
    const logger = { debug: log, info: log, warn: log, error: log };
    logEvent(logger, { type: 'entity.halted', entity: 'orders/o-1', error: thrown });
    expect(inspect(logged, { depth: 9 })).toContain('status: 500');
    expect(inspect(logged, { depth: 9 })).not.toContain('s3cr3t');
  },
);
