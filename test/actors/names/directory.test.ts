import { expect, test, vi } from 'vitest';
import { Actors } from '../../../src/actors/actors.ts';
import { Association } from '../../../src/actors/association/association.ts';
import { ReplyTo } from '../../../src/actors/association/reply-to.ts';
import { Directory } from '../../../src/actors/names/directory.ts';
import { DirectoryWatch } from '../../../src/actors/names/directory-watch.ts';
import { writeChange } from '../../../src/actors/names/entry.ts';
import { Writer } from '../../../src/codec/writer.ts';
import type { Limits } from '../../../src/limits.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { Outbox } from '../../../src/node/session/outbox.ts';
import { TestClock } from '../../../src/testing/index.ts';
import { foreign, idleActor, partHost } from '../part-host.ts';

function setUp(limits: Partial<Limits> = {}) {
  const time = new TestClock();
  const clock = time.node(0, 'a');
  const missed: Association[] = [];
  const host = partHost(clock, limits);
  for (let number = 1; number <= 5; number += 1) host.table.set(number, idleActor);
  const directory = new Directory({
    host: { warn: () => {} },
    ...host,
    refHost: new Actors(),
    directoryWatch: new DirectoryWatch(),
    requestResync: (from) => missed.push(from),
  });
  // The outbox takes no messages until the network has less to send.
  const queue = { bytes: 10_000 };
  const outbox = new Outbox(
    { queuedBytes: () => queue.bytes, plan: () => {}, write: () => {}, writePart: () => {} },
    { maxDataQueueBytes: 10_000, maxMessageBytes: 1_000 },
    new Writer(foreign),
  );
  const meet = (name: string) => {
    const met = new Association(NodeId.parse(`${name}@10.0.0.2:1`), 'f'.repeat(32), outbox, host);
    directory.met(met);
    return met;
  };
  return { time, clock, directory, association: meet('b'), queue, meet, missed };
}

test('a peer that resends all its names may replace up to `maxNames` of them', () => {
  const { directory, association } = setUp({ maxNames: 3 });
  const tell = (names: readonly string[]) =>
    directory.sends.entries(
      [names.map((name, at) => writeChange({ entry: entryOf(name, at + 1), isPresent: true }))],
      association,
    );
  tell(['a', 'b', 'c', 'd']);
  expect([...directory.names.all().keys()]).toEqual(['a', 'b', 'c']);
  directory.sends['entries.anew']([], association);
  tell(['c', 'x', 'y', 'z']);
  directory.sends['entries.end']([1], association);
  expect([...directory.names.all().keys()]).toEqual(['c', 'x', 'y']);
  directory.stopped();
});

test('when a peer resends its names, missing names are dropped only if every part of the list has arrived', () => {
  const { directory, association } = setUp({ maxNames: 3 });
  const tell = (name: string, number: number) =>
    directory.sends.entries(
      [[writeChange({ entry: entryOf(name, number), isPresent: true })]],
      association,
    );
  tell('a', 1);
  tell('b', 2);
  const tellAnew = (pieces: number) => {
    directory.sends['entries.anew']([], association);
    tell('b', 2);
    directory.sends['entries.end']([pieces], association);
    return [...directory.names.all().keys()];
  };
  expect(tellAnew(2)).toEqual(['a', 'b']);
  expect(tellAnew(1)).toEqual(['b']);
  directory.stopped();
});

test('a peer whose names exceeded `maxNamesInAll` is asked to resend them once there is room', () => {
  const { time, directory, association, meet, missed } = setUp({ maxNamesInAll: 2 });
  const later = meet('c');
  const tell = (from: Association, names: readonly string[]) =>
    directory.sends.entries(
      [names.map((name, at) => writeChange({ entry: entryOf(name, at + 1), isPresent: true }))],
      from,
    );
  tell(association, ['a', 'b']);
  tell(later, ['c']);
  time.advance(60_000);
  expect(missed).toEqual([]);
  directory.lost(association);
  time.advance(5_000);
  expect(missed).toEqual([later]);
  tell(later, ['c']);
  expect([...directory.names.all().keys()]).toEqual(['c']);
  time.advance(60_000);
  expect(missed).toHaveLength(1);
  directory.stopped();
});

function entryOf(name: string, number: number) {
  return { kind: 'name', name, number, stamp: 1 } as const;
}

test('a directory that stops while the outbox for a node is full leaves no timer', () => {
  const { clock, directory, association } = setUp();
  directory.asks.register(['cluster', 'x', 1], new ReplyTo(association.incomingAsks, 0, 1, 1_000));
  expect([directory.names.all().size, clock.pending]).toEqual([1, 1]);
  directory.stopped();
  expect([directory.names.all().size, clock.pending]).toEqual([0, 0]);
});

test('a peer that registers a name receives the directory entry before the reply, even if its queue was full earlier', () => {
  const { directory, association, queue } = setUp();
  const register = (name: string, ask: number) =>
    directory.asks.register(
      ['cluster', name, ask],
      new ReplyTo(association.incomingAsks, 0, ask, 1_000),
    );
  register('refused', 1);
  queue.bytes = 9_000;
  const said: unknown[] = [];
  vi.spyOn(association, 'send').mockImplementation((_, message) => said.push(message));
  vi.spyOn(association.incomingAsks, 'reply').mockImplementation((_, __, answer) =>
    said.push(answer),
  );
  register('x', 2);
  expect(said).toEqual([
    [
      'entries',
      [
        ['name', true, 'refused', 1, expect.any(Number)],
        ['name', true, 'x', 2, expect.any(Number)],
      ],
    ],
    ['done'],
  ]);
  directory.stopped();
});
