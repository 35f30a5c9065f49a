import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { piecesOf } from '../../../src/codec/bytes.ts';
import { FRAME } from '../../../src/wire/framing/frame.ts';
import { encodeControl } from '../../../src/wire/messages.ts';
import { outwardSealer, SEALED_SUITES, sessionPair } from '../session-pair.ts';

/** Three bytes, a byte string of 140,000 bytes, and two more bytes. */
const MESSAGE = Buffer.alloc(140_010).map((_, at) => at % 199);
MESSAGE.set([1, 2, 3, 0xc6, 0, 0x02, 0x22, 0xe0]);

describe.each(SEALED_SUITES)('with %s records', (_, suite) => {
  /** The frames of a ping, and of the message with a ping between its parts. */
  function frames(): Uint8Array[] {
    const sealer = outwardSealer(suite);
    const ping = (nonce: number) =>
      sealer.seal(FRAME.control, encodeControl([{ type: 'ping', nonce }]));
    return [
      ping(1),
      sealer.seal(FRAME.part, MESSAGE.subarray(0, 65_536)),
      ping(2),
      sealer.seal(FRAME.part, MESSAGE.subarray(65_536, 131_072)),
      sealer.seal(FRAME.last, MESSAGE.subarray(131_072)),
    ];
  }

  /** Feeds the stream to a session, split at these offsets. */
  function heard(stream: Uint8Array, cuts: readonly number[], maxMessageBytes = 1_048_576) {
    const { clock, a, b } = sessionPair({ maxMessageBytes }, suite);
    const bodies: Buffer[][] = [];
    b.session.receiver = {
      received(_, body) {
        bodies.push(piecesOf(body).map((piece) => Buffer.from(piece)));
        return null;
      },
      over() {},
    };
    let from = 0;
    for (const to of [...cuts.toSorted((x, y) => x - y), stream.length]) {
      if (to > from) a.link.write(stream.subarray(from, to));
      from = to;
      clock.advance(5);
    }
    return { bodies, ends: b.ends, pings: b.messages.length };
  }

  const STREAM = Buffer.concat(frames());
  const borders = frames().map((_, at, all) => Buffer.concat(all.slice(0, at + 1)).length);
  /** Offsets in and around headers, tags and the length of the byte string. */
  const place = fc
    .tuple(fc.constantFrom(...borders), fc.integer({ min: -40, max: 20 }))
    .map(([border, by]) => Math.min(Math.max(0, border + by), STREAM.length - 1));
  const cuts = fc.array(fc.oneof(place, fc.nat(STREAM.length)), { maxLength: 12 });

  test('a large message arrives intact, with its long byte string in a buffer of its own, wherever the stream is split', async () => {
    await fc.assert(
      fc.property(cuts, (places) => {
        const { bodies, ends, pings } = heard(STREAM, places);
        expect([ends, pings, bodies.map((body) => body.map(({ length }) => length))]).toEqual([
          [],
          2,
          [[8, 140_000, 2]],
        ]);
        expect(Buffer.concat(bodies.flat()).equals(MESSAGE)).toBe(true);
      }),
      { numRuns: 150 },
    );
  });

  test('one flipped bit in a large message ends the session as `tampered` and delivers nothing, wherever the stream is split', async () => {
    await fc.assert(
      fc.property(cuts, fc.oneof(place, fc.nat(STREAM.length - 1)), (places, at) => {
        const changed = Buffer.concat([STREAM, Buffer.alloc(70_000)]);
        changed[at] = (changed[at] ?? 0) ^ 1;
        expect(heard(changed, places)).toMatchObject({ bodies: [], ends: ['tampered'] });
      }),
      { numRuns: 150 },
    );
  });

  test('a message beyond the limit ends the session, wherever the stream is cut', async () => {
    await fc.assert(
      fc.property(cuts, (places) => {
        expect(heard(STREAM, places, 100_000)).toMatchObject({ bodies: [], ends: ['too_large'] });
      }),
      { numRuns: 50 },
    );
  });
});
