/** Steps that throw a value whose fields cannot be read. */
import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { KindNode } from './kind-node.ts';

function revoked(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}

const withGetter = (name: string, fields = {}) =>
  Object.defineProperty(Object.assign(new Error('503'), fields), name, {
    enumerable: true,
    get() {
      throw new Error('not loaded');
    },
  });

/** Runs a job whose step always throws the value, and has one retry. */
async function outcomeOf(thrown: unknown) {
  let attempts = 0;
  const run = async () => {
    attempts += 1;
    throw thrown;
  };
  const machine = sequence().step('run', run, { retries: 1, mayFail: 'always' }).done();
  const kind = defineKind({ name: 'jobs', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'j', {});
  await site.sim.advance(60_000);
  return { attempts, output: (await site.snapshot(kind, 'j')).output };
}

test('a step that throws a revoked Proxy is retried, and then fails with an ordinary error', async () => {
  const { attempts, output } = await outcomeOf(revoked());
  expect([attempts, output]).toMatchObject([2, { outcome: 'failed' }]);
  expect(JSON.stringify(output)).toContain('a value that cannot be read');
});

test.for([
  'name',
  'message',
  'stack',
  'cause',
  'code',
  'retryable',
  'delivered',
  'retryAfterMs',
  'reason',
  'hint',
  'data',
  'errors',
])('a step whose error throws when its `%s` is read is retried, and then fails', async (name) => {
  expect(await outcomeOf(withGetter(name))).toMatchObject({
    attempts: 2,
    output: { outcome: 'failed' },
  });
});

test('`retryable: false` prevents a retry, even if the message of the error cannot be read', async () => {
  expect((await outcomeOf(withGetter('message', { retryable: false }))).attempts).toBe(1);
});
