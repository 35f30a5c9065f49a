/** What messages between two processes may hold. */
import { expect, test } from 'vitest';
import { otherProcess } from '../../support/other-process.ts';

const both = otherProcess();
const echo = () => {
  const { actors, there } = both();
  return actors.spawn('echo', { on: there });
};

const shared = { note: 'the same thing' };

test.each<readonly [string, unknown, unknown]>([
  ['a date', new Date(1_234), new Date(1_234)],
  ['a map', new Map<unknown, unknown>([[{ a: 1 }, new Set([1, 'two'])]]), null],
  ['large numbers', [2n ** 70n, -(2n ** 64n), Number.MAX_SAFE_INTEGER], null],
  ['numbers that are none', [Number.NaN, Infinity, -Infinity], null],
  ['minus zero, which arrives as zero', [-0], [0]],
  ['nothing', { a: undefined, b: null, c: [undefined] }, null],
  ['bytes', Uint8Array.of(0, 255), null],
  ['a buffer', Buffer.from('ab'), null],
  ['one thing twice, which arrives twice', [shared, shared], [{ ...shared }, { ...shared }]],
])('a message to another process and back preserves this value: %s', async (_, sent, expected) => {
  expect(await (await echo()).ask(sent)).toEqual(expected ?? sent);
});

test('a round trip carries an error, with its name, code and cause', async () => {
  const cause = new TypeError('deep down');
  const sent = Object.assign(new RangeError('too much', { cause }), { code: 'E_MUCH' });
  const answer = await (await echo()).ask(sent);
  expect(answer).toBeInstanceOf(Error);
  expect(answer).toMatchObject({
    ...{ name: 'RangeError', message: 'too much', code: 'E_MUCH' },
    cause: { name: 'TypeError', message: 'deep down' },
  });
});

class Point {
  readonly x = 1;
}
const endless: { next?: unknown } = {};
endless.next = { back: [endless] };

test.each<readonly [string, unknown, string]>([
  ['a cycle', endless, 'next.back[0]'],
  ['a function', { on: { click: () => 1 } }, 'on.click'],
  ['a symbol', [0, Symbol('s')], '[1]'],
  ['what a class has made', { at: new Point() }, 'at'],
])(
  'a message that contains %s is refused with the path of that value, and the actor stays usable',
  async (_, sent, path) => {
    const ref = await echo();
    expect(() => ref.send(sent)).toThrow(
      expect.objectContaining({ code: 'NOT_SERIALIZABLE', path }),
    );
    await expect(ref.ask(sent)).rejects.toMatchObject({ code: 'NOT_SERIALIZABLE', path });
    expect(await ref.ask('still here')).toBe('still here');
  },
);

test('buffers of many sizes survive a round trip, even if the sender overwrites them right after sending', async () => {
  const ref = await echo();
  const borders = [64, 2_048, 4_096, 65_536, 73_728, 131_072, 262_144];
  const sizes = borders.flatMap((border) => [-45, -13, -1, 0, 1, 45].map((by) => border + by));
  for (let round = 0; round < 5; round += 1) {
    const answers = sizes.map(async (length, at) => {
      const fill = 40 * round + at;
      const bytes = Buffer.alloc(length, fill);
      const asked = ref.ask(bytes);
      bytes.fill(255);
      const answer = await asked;
      return answer instanceof Uint8Array && Buffer.alloc(length, fill).equals(answer);
    });
    expect(await Promise.all(answers)).toEqual(sizes.map(() => true));
  }
});
