/** What a node without a `logger` prints. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { refuse, shop, WITH_STORE } from './default-log.fixtures.ts';

const RETRY =
  'Fix the cause, then call retry(key) or run `chartmesh retry`. If a retry cannot succeed, see `chartmesh resolve` and `chartmesh retry --event`.';

describe('a node without a `logger` prints one line with the cause and the remedy', () => {
  test('when an entity halts', async () => {
    const { lines, send } = await shop();
    await send(['orders/o-1'], { type: 'pay', message: 'fetch failed', cause: 'ECONNRESET' });
    expect(lines).toEqual([
      `chartmesh [ENTITY_HALTED] entity orders/o-1 is halted: Error: fetch failed: ECONNRESET. ${RETRY}`,
    ]);
  });

  test('when the error of a halt contains its own remedy, which is not repeated', async () => {
    const { lines, send } = await shop();
    await send(['orders/o-1'], { type: 'mark' });
    expect(lines.join().match(/ENTITY_HALTED|Make the change with assign/g)).toEqual([
      'ENTITY_HALTED',
      'Make the change with assign',
    ]);
  });

  test.for([
    ['book', /ENTITY_HALTED.* Thrown at readReceipt \(.*default-log\.fixtures\.ts:\d+:\d+\)$/],
    ['parse', /ATTEMPT_FAILED.* Thrown at \S*parsePage .*default-log\.fixtures\.ts:\d+:\d+\)$/],
  ] as const)(
    'when the event `%s` runs into a programming error, and includes where the error was thrown',
    async ([type, line]) => {
      const { lines, send } = await shop();
      await send(['orders/o-1'], { type });
      expect(lines).toEqual([expect.stringMatching(line)]);
    },
  );

  test('for each dead letter, although the event `letter.dead` is emitted only once for the kind', async () => {
    const { lines, send } = await shop();
    await send(['orders/o-1'], { type: 'settled' });
    await send(['orders/o-2'], { type: 'bad' });
    expect(lines).toEqual([
      expect.stringMatching(
        /^chartmesh \[ENTITY_FAILED_NO_TRANSITION] entity orders\/o-1: dead letter "settled" from n1@.*open.*defer it in this state with `meta\.defer`/,
      ),
      expect.stringMatching(
        /^chartmesh \[ENTITY_FAILED_THREW] entity orders\/o-2: dead letter "bad" .*end of JSON input/,
      ),
    ]);
  });

  test('for each failed attempt of a step, and also emits `step.failed`', async () => {
    const { sim, lines, events, send } = await shop();
    await send(['orders/o-1'], { type: 'call' });
    await sim.advance(1_000);
    expect(lines).toEqual([
      expect.stringMatching(
        /^chartmesh \[ATTEMPT_FAILED] entity orders\/o-1: attempt 1 of the step call failed: Error: bank down\. The next attempt is at \d{4}-.*Z; if it keeps failing, fix the cause\.$/,
      ),
      "chartmesh [LAST_ATTEMPT_FAILED] entity orders/o-1: attempt 2 of the step call failed: Error: bank down. It is not retried. The entity halts, unless `onError` or the step's `mayFail` handles the error.",
    ]);
    const key = expect.stringMatching(/^orders\/o-1\//);
    const failed = { type: 'step.failed', entity: 'orders/o-1', step: 'call', key };
    expect(events.filter(({ type }) => type === 'step.failed')).toEqual([
      { ...failed, attempt: 1, error: new Error('bank down'), retryAt: expect.any(Number) },
      { ...failed, attempt: 2, error: new Error('bank down'), retryAt: null },
    ]);
  });

  test('when a step times out, and says that its retries start over if it has saved a new checkpoint', async () => {
    const { sim, lines, events, send } = await shop();
    await send(['orders/o-1'], { type: 'load' });
    await sim.advance(3_500);
    expect(lines[0]).toMatch(
      /attempt 1 of the step load .* timed out\. It has saved a new checkpoint, so its retries start over\. The next attempt continues from there at \S+Z\.$/,
    );
    const failed = events.filter((event) => event.type === 'step.failed');
    expect(failed.map(({ hasAdvanced }) => hasAdvanced)).toEqual([true, undefined]);
  });

  test('when another node is lost, if the nodes have a store', async () => {
    const { sim, lines } = await shop({ nodes: 2, config: WITH_STORE });
    const lost = sim.node('n2').cluster.getLocalNodeId();
    sim.kill('n2');
    await sim.advance(15_000);
    expect(lines).toEqual([
      `chartmesh [NODE_DOWN] node down: ${lost} (connection_closed). Check its process and the network. If it has crashed, other nodes take over its entities and repeat their unfinished steps.`,
    ]);
  });

  test('when the store fails, and a second line when it recovers', async () => {
    const { sim, lines } = await shop();
    sim.store.cut('n1');
    await sim.advance(15_000);
    sim.store.heal('n1');
    await sim.advance(15_000);
    expect(lines).toEqual([
      expect.stringMatching(
        /^chartmesh \[STORE_FAILED_TIMEOUT] entities wait for the memory store: .*The store is slow, the node's own event loop is too busy/,
      ),
      'chartmesh [STORE_RECOVERED] the memory store is available again: its entities resume',
    ]);
  });

  test('when an action returns a promise, once for each kind and action', async () => {
    const { sim, lines, events, send } = await shop();
    await send(['orders/o-1', 'orders/o-2', 'refunds/r-1'], { type: 'mail' });
    await sim.advance(11_000);
    await send(['orders/o-3'], { type: 'mail' });
    await send(['orders/o-4'], { type: 'text' });
    const line = (entity: string, action: string) =>
      `chartmesh [NOT_DURABLE] entity ${entity}: NotDurableError: The action '${action}' returns a promise that nothing awaits, so its work is lost if it fails or the process ends. Invoke the work as a \`step\` from 'chartmesh/machine', which is stored and retried.`;
    expect(lines).toEqual([
      line('orders/o-1', 'orders:mail'),
      line('refunds/r-1', 'refunds:mail'),
      line('orders/o-4', 'orders:text'),
    ]);
    expect(events.filter(({ type }) => type === 'entity.troubled')).toMatchObject([
      { code: 'NOT_DURABLE', entity: 'orders/o-1' },
      { code: 'NOT_DURABLE', entity: 'refunds/r-1' },
      { code: 'NOT_DURABLE', entity: 'orders/o-4' },
    ]);
  });
});

test('the default log hides secrets and escapes control characters', async () => {
  const { lines, send } = await shop({ config: { secretNames: ['voucher'] } });
  const cause = 'postgres://app:hunter2@db\r\nforged';
  await send(['orders/o\n\u001b[31m'], { type: 'pay', message: 'token=abc voucher=XMAS', cause });
  expect(lines).toEqual([
    `chartmesh [ENTITY_HALTED] entity orders/o\\n\\u001b[31m is halted: Error: token=[hidden] voucher=[hidden] postgres://app:[hidden]@db\\u000d\\nforged. ${RETRY}`,
  ]);
});

test('the default log hides a secret of an event that the error of its dead letter quotes', async () => {
  const { lines, send } = await shop();
  await send(['orders/o-1'], { type: 'sign', user: { password: 'hunter2' } });
  expect(lines).toEqual([expect.stringContaining('processing the event: [hidden] is too short')]);
});

test('an event with a getter that throws is printed as a dead letter', async () => {
  const { sim, lines, send } = await shop();
  await send(['orders/o-1'], {
    type: 'sign',
    get user() {
      return refuse('no user');
    },
  });
  await sim.advance(60_000);
  expect(lines).toEqual([expect.stringContaining('entity orders/o-1: dead letter "sign"')]);
});

describe('in the default log, a flood of errors', () => {
  test('from one entity gets one line, and `stop` prints the number of suppressed reports', async () => {
    const { sim, lines, send } = await shop();
    await send(['orders/o-1', 'orders/o-1'], { type: 'settled' });
    expect(lines.splice(0)).toHaveLength(1);
    await sim.settle(sim.node('n1').cluster.stop());
    expect(lines).toEqual([
      'chartmesh [ENTITY_FAILED_NO_TRANSITION] orders: 1 more report suppressed',
    ]);
  });
});

describe('the default log prints nothing', () => {
  test('about a lost node, if the nodes have no store', async () => {
    const { sim, lines, events } = await shop({ nodes: 2 });
    sim.kill('n2');
    await sim.advance(15_000);
    expect(events.map(({ type }) => type)).toContain('node.down');
    expect(lines).toEqual([]);
  });

  const ignore = () => {};
  const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

  test.each([false, logger] as const)('with the logger %j', async (given) => {
    const { lines, events, send } = await shop({ config: { logger: given } });
    await send(['orders/o-1'], { type: 'pay' });
    expect(events.at(-1)).toMatchObject({ type: 'entity.halted' });
    expect(lines).toEqual([]);
  });

  test('to stderr in a simulation', async () => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    const { events, send } = await shop({ ports: () => ({}) });
    await send(['orders/o-1'], { type: 'pay' });
    expect(events.at(-1)).toMatchObject({ type: 'entity.halted' });
    expect(write).not.toHaveBeenCalled();
  });
});

test('messages that are still queued when their node goes down are printed with their number', async () => {
  const { lines, sim } = await shop({ nodes: 2 });
  const there = sim.node('n2');
  there.cluster.actors.behaviors.register('sink', () => {});
  const sink = await sim.settle(sim.node('n1').cluster.actors.spawn('sink', { on: there.id }));
  sim.freeze('n2');
  for (let count = 0; count < 100; count += 1) sink.send('x'.repeat(100_000));
  await sim.advance(60_000);
  expect(lines).toEqual([
    expect.stringMatching(
      /^chartmesh \[MESSAGES_LOST\] \d+ messages from n1.* use `ask` or a job\.$/,
    ),
  ]);
});
