import { expect, test } from 'vitest';
import { meshTransport } from '../../../../src/sharding/carriers/mesh.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import { startEnd } from '../../../actors/actor-pair.ts';
import { failureOf } from '../../failure-of.ts';

/**
 * The number of a node's first endpoint (`STATION`), and the id of a transport's first request
 * (`FIRST`), which a forger can therefore guess.
 */
const STATION = 1;
const FIRST = 131_072;

test('answers from a node that was not asked are dropped and counted as late, and malformed messages are ignored', async () => {
  const far = await startEnd('far');
  const near = await startEnd('near', { seeds: [far.id] });
  const forger = await startEnd('forger', { seeds: [near.id] });
  const working = meshTransport(far.node.cluster);
  const answers: ((text: string) => void)[] = [];
  await working.subscribeShard(7, () => new Promise<string>((resolve) => answers.push(resolve)));
  const transport = meshTransport(near.node.cluster);
  const answered = transport.request(new Envelope({ shard: 7, type: 'ask' }));
  await expect.poll(() => answers.length === 1).toBe(true);

  const line = forger.actors.running().association(near.id);
  const data = Buffer.from('forged');
  const messages = [
    [2, FIRST, data, 0],
    [3, FIRST, { code: 'NO_SHARD_SUBSCRIBER' }],
    ...[
      null,
      'text',
      [],
      [1],
      [99, 1],
      [2, 'x', data, 0],
      [2, FIRST, 'text', 0],
      [2, FIRST, data, 9],
    ],
    ...[
      [3, 0, null, 1, 'x'],
      [4, 1, FIRST],
      [5, 7, data],
      [5, 0, 'text'],
      [1, 1, 0, -1, 'x', data, 0, 0, 0],
    ],
    [1, 1, 5, 7, {}, data, 0, 0, 0],
  ];
  for (const message of messages) line?.send(STATION, message);
  await expect.poll(() => transport.load().lateAnswers === 2).toBe(true);
  expect(transport.load().pending).toBe(1);
  const wayToFar = forger.actors.running().association(far.id);
  // A fractional request id would become an extra property of the arrays that are indexed by id.
  wayToFar?.send(STATION, [1, 1, 0.5, 7, 'x', data, 0, 0, 0]);
  await wayToFar?.ask(0, ['station.gone', 9]);
  expect(working.load().working).toBe(1);
  for (const answer of answers) answer('true');
  expect(Buffer.from(await answered).toString()).toBe('true');
});

test('at most 262,144 shards are accepted from a node that announces more', async () => {
  const near = await startEnd('near');
  const transport = meshTransport(near.node.cluster);
  await transport.subscribeShard(0, () => 'x');
  const insider = await startEnd('insider', { seeds: [near.id] });
  const line = insider.actors.running().association(near.id);
  for (let number = 1; number <= 10; number += 1) {
    const notice = Buffer.from(`{"runs":[${(number - 1) * 65_536},65536]}`);
    await line?.ask(0, ['station', number, 'default', 0, notice]);
  }
  const ask = (shard: number) =>
    failureOf(transport.request(new Envelope({ shard, type: 'ask' }), { timeoutMs: 50 }));
  expect(await ask(262_143)).toMatchObject({ code: 'REQUEST_TIMEOUT' });
  expect(await ask(262_144)).toMatchObject({ code: 'NO_SHARD_SUBSCRIBER' });
});
