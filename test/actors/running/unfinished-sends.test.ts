/** A stop waits for the handlers of sent messages, and warns of those that it cuts off. */
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { addWorker, services, sleep, timeOf } from '../../api/services.ts';

const warningOf = (count: number) =>
  `this node stops with unfinished work (handlers of sent messages: ${count}). Raise \`leaveTimeoutMs\`, or make the work shorter`;

test('a stop counts the sent messages that a function is still handling at its limit', async () => {
  const { sim, warnings } = await services({ nodes: 1 });
  const worker = await addWorker(sim, 'n1');
  for (const ms of [10, 500, 9_000, 9_000]) worker.send(ms);
  await sim.advance(50);
  expect(await timeOf(sim, sim.node('n1').cluster.stop())).toBe(7_000);
  expect(warnings).toEqual([warningOf(2)]);
});

test('a stop counts the current and the queued messages of a server with `schema` and `restart`', async () => {
  const { sim, warnings, actorsOf } = await services({ nodes: 1 });
  const handleCast = (ms: number) => sleep(sim.node('n1'), ms);
  const server = { init: () => {}, handleCall: () => [0, undefined] as const, handleCast };
  actorsOf('n1').behaviors.register('mails', server, {
    schema: v.number(),
    restart: { when: 'onError' },
  });
  const ref = await sim.settle(actorsOf('n1').spawn('mails'));
  for (const ms of [10, 500, 9_000, 500, 500]) ref.send(ms);
  await sim.advance(50);
  await sim.settle(sim.node('n1').cluster.stop());
  expect(warnings).toEqual([warningOf(3)]);
});

test('a handler that has rejected, or that finishes during the stop, causes no warning', async () => {
  const { sim, warnings, actorsOf } = await services({ nodes: 1 });
  actorsOf('n1').behaviors.register('broken', () => Promise.reject(new Error('no template')));
  (await sim.settle(actorsOf('n1').spawn('broken'))).send('mail');
  const worker = await addWorker(sim, 'n1');
  worker.send(100);
  await sim.settle(Promise.all([worker.ask(200), sim.node('n1').cluster.stop()]));
  expect(warnings).toEqual([]);
});

test('a stop does not wait for the messages of a server that fails meanwhile', async () => {
  const { sim, warnings, actorsOf } = await services({ nodes: 1 });
  const handleCast = async () => {
    await sleep(sim.node('n1'), 200);
    throw new Error('no mail server');
  };
  actorsOf('n1').behaviors.register('mails', {
    init: () => 0,
    handleCall: () => [0, 0],
    handleCast,
  });
  const ref = await sim.settle(actorsOf('n1').spawn('mails'));
  for (const mail of ['first', 'second']) ref.send(mail);
  await sim.advance(50);
  expect(await timeOf(sim, sim.node('n1').cluster.stop())).toBeLessThan(200);
  expect(warnings).toEqual([]);
});

test.each([
  [2, []],
  [6, [expect.stringContaining('the singleton "mails" has stopped before it had handled all')]],
])(
  'a singleton with %i sent messages of 500 ms warns only if its stop drops some',
  async (count, wanted) => {
    const { sim, warnings, actorsOf } = await services({ nodes: 2 });
    const handleCast = () => sleep(sim.node('n1'), 500);
    const server = { init: () => {}, handleCall: () => [0, undefined] as const, handleCast };
    for (const name of ['n1', 'n2']) {
      actorsOf(name).behaviors.register('mails', server);
      await sim.settle(actorsOf(name).singleton('mails'));
      await sim.advance(3_000);
    }
    for (let mail = 0; mail < count; mail += 1) actorsOf('n1').names().get('mails')?.send(mail);
    await sim.advance(50);
    expect(await timeOf(sim, sim.node('n1').cluster.stop())).toBeLessThan(2_000);
    expect(warnings).toEqual(wanted);
  },
);
