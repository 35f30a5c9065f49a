import { expect, test } from 'vitest';
import { StateCodec } from '../../src/actors/moving/state-codec.ts';
import { Journal } from '../../src/rooms/journal.ts';
import { Mirror } from '../../src/rooms/mirror.ts';
import type { Update } from '../../src/rooms/protocol.ts';
import { systemClock } from '../../src/system/clock.ts';
import { seededRandom } from '../../src/testing/index.ts';
import { seats } from '../web/hall.ts';
import { RandomEdits } from './random-edits.ts';

const plain = new StateCodec(
  { toParts: () => null, fromParts: () => undefined },
  systemClock,
  'messages',
  65_000,
);
const codec = Object.assign(plain, { writeState: plain.write });
const newJournals = (freeBytes = 1e8) => ({
  codec,
  random: seededRandom(1),
  maxUpdateBytes: 100_000,
  freeBytes,
});
const formOf = (update: Update) => (update[6] ? `${update[6].length} patches` : 'whole');
const hexOf = (value: unknown) => Buffer.from(codec.write(value)).toString('hex');

/** An owner and a receiver, which has already got the context once. */
function pair(context: object, all = newJournals()) {
  const [journal, mirror] = [new Journal(all), new Mirror()];
  function update(has = mirror.newest.stamp) {
    journal.invalidate();
    return journal.shorten([1, 1, { status: 'active', value: 'on', context }, '', []], has);
  }
  function send() {
    const bytes = codec.write(update());
    const received = codec.decode(bytes) as Update;
    const restored = mirror.restore(received, mirror.newest, codec)?.[2]?.context;
    // The encoded form also shows the order of keys.
    expect(hexOf(restored)).toBe(hexOf(context));
    return { form: formOf(received), bytes: bytes.length };
  }
  send();
  return { journal, mirror, update, send };
}

const sample = () => ({
  list: seats(),
  byId: Object.fromEntries(seats().map((seat) => [`s${seat.id}`, seat])),
  numbers: Array.from({ length: 500 }, (_, at) => at),
  map: new Map([['a', { n: 1 }]]),
  set: new Set([1]),
  date: new Date(0),
  bytes: Uint8Array.of(1),
  error: new Error('first'),
});

test.each<[string, (context: ReturnType<typeof sample>) => unknown]>([
  ['a field of a row', ({ list }) => Object.assign(list[50] ?? {}, { id: -1 })],
  ['an inserted row', ({ list }) => list.splice(3, 0, { id: -1, label: '' })],
  ['a sliding window', ({ numbers }) => numbers.push(...numbers.splice(0, 20))],
  ['a deleted and an added key', ({ byId }) => delete Object.assign(byId, { x: 1 }).s0],
  ['a value in a Map', ({ map }) => Object.assign(map.get('a') ?? {}, { n: 2 })],
  ['a Set', ({ set }) => set.add(2)],
  ['a Date', ({ date }) => date.setTime(1)],
  ['bytes', ({ bytes }) => bytes.fill(2)],
  ['an Error', ({ error }) => Object.assign(error, { message: 'second' })],
])('a change in place travels as one small patch: %s', (_, change) => {
  const context = sample();
  const { send } = pair(context);
  change(context);
  expect(send()).toEqual({ form: '1 patches', bytes: expect.toSatisfy((bytes) => bytes < 120) });
  expect(send().form).toBe('0 patches');
});

test.each([1, 2, 3])(
  'the receiver has exactly the context after each random edit: seed %i',
  (seed) => {
    const edits = new RandomEdits(seed);
    const context = { list: seats(10), fields: {}, text: '.'.repeat(80_000) };
    const { send } = pair(context);
    for (let round = 0; round < 150; round += 1) {
      Object.assign(context, {
        list: edits.edited(context.list),
        fields: edits.edited(context.fields),
      });
      expect(send().form).not.toBe('whole');
    }
  },
);

test.each([
  [64, 1, '64 patches'],
  [65, 1, 'whole'],
  [3, 1_000, '3 patches'],
  [4, 1_000, 'whole'],
])('a receiver that has missed %i changes of %i bytes gets: %s', (missed, size, form) => {
  const context = { list: seats(), text: '' };
  const { update, send } = pair(context);
  for (let n = 0; n < missed; n += 1) {
    context.text = `${n}`.padEnd(size);
    update();
  }
  expect(send().form).toBe(form);
});

test.each([
  [10, '1 patches'],
  [100, 'whole'],
])('a change of one number in %i of 500 rows travels as: %s', (rows, form) => {
  const context = { list: seats(500) };
  const { send } = pair(context);
  for (const row of context.list) if (row.id % (500 / rows) === 0) row.id = -1;
  expect(send().form).toBe(form);
});

test('the stamp of a former owner is answered with the whole context', () => {
  const all = newJournals();
  const [former, next] = [pair(sample(), all), pair(sample(), all)];
  expect(formOf(next.update(former.mirror.newest.stamp))).toBe('whole');
});

test('an overtaken update is restored from its base, and one with a gap or a malformed patch is refused', () => {
  const context = { list: seats(), n: 0 };
  const { mirror, update } = pair(context);
  const base = mirror.newest;
  context.n = 1;
  const first = update();
  context.n = 2;
  expect(mirror.restore(update(first[5]), base, codec)).toBeUndefined();
  for (const bytes of [Uint8Array.of(0xc1), codec.write([0, 0, [5], {}])]) {
    expect(
      mirror.restore([1, 1, first[2], '', [], first[5], [bytes]], base, codec),
    ).toBeUndefined();
  }
  const restored = [update(), first].map((each) => mirror.restore(each, base, codec)?.[2]?.context);
  expect([...restored, mirror.newest.context]).toMatchObject([{ n: 2 }, { n: 1 }, { n: 2 }]);
});

test('a context gets patches only while it is neither small nor near the limit of a message', () => {
  const all = newJournals();
  const context = { lines: [''] };
  const { send } = pair(context, all);
  const forms = Array.from(
    { length: 95 },
    () => context.lines.push('.'.repeat(1_000)) && send().form,
  );
  expect([forms[0], forms[10], forms[85], forms[91]]).toEqual([
    'whole',
    '1 patches',
    '1 patches',
    'whole',
  ]);
  expect(all.freeBytes).toBe(1e8);
});

test('a room beyond the memory limit is sent whole, until another room frees its copy', () => {
  const all = newJournals(150_000);
  const [first, second] = [pair({ list: seats() }, all), pair({ list: seats() }, all)];
  const forms = () => Array.from({ length: 4 }, () => second.send().form);
  expect([first.send().form, ...forms()]).toEqual([
    '0 patches',
    'whole',
    'whole',
    'whole',
    'whole',
  ]);
  first.journal.clear();
  expect(all.freeBytes).toBe(150_000);
  expect(forms().at(-1)).toBe('0 patches');
});

test('a context that changes completely each time is seldom copied, and gets patches again once it calms down', () => {
  const context = { text: '.'.repeat(3_000) };
  const { update, send } = pair(context);
  const stamps = Array.from({ length: 300 }, (_, n) => {
    context.text = `${n}`.padEnd(3_000);
    return update()[5];
  });
  expect(stamps.filter(Boolean)).toHaveLength(4);
  for (let n = 0; n < 256; n += 1) update();
  expect([send().form, send().form]).toEqual(['whole', '0 patches']);
});
