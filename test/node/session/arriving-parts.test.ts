/** Parts of a large message are copied into place on arrival, and count only once verified. */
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

  test('a part of a large message that arrives before the first control message ends the session as `tampered`', () => {
    const part = outwardSealer(suite).seal(FRAME.last, MESSAGE.subarray(0, 100));
    expect(heard(part, [50])).toMatchObject({ bodies: [], ends: ['tampered'] });
  });

  test('a final part that is shorter than an authentication tag ends the session as `tampered`', () => {
    const stream = Buffer.concat([
      ...frames().slice(0, 2),
      Buffer.of(0, 0, 0, 3, FRAME.last, 1, 2, 3),
    ]);
    expect(heard(stream, [stream.length - 2])).toMatchObject({ bodies: [], ends: ['tampered'] });
  });
});
