import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Slab } from '../../../src/codec/slabs.ts';
import { FRAME, type FrameError, FrameReader, frame } from '../../../src/wire/framing/frame.ts';

function readAll(chunks: readonly Uint8Array[], limitBytes = 1_000) {
  const reader = new FrameReader(limitBytes);
  const frames: [number, string][] = [];
  let error: FrameError | null = null;
  for (const chunk of chunks) {
    error = reader.push(chunk, (type, body) => {
      frames.push([type, Buffer.from(body).toString('hex')]);
      return true;
    });
  }
  return { frames, error, bufferedBytes: reader.bufferedBytes };
}

function chopped(bytes: Uint8Array, size: number): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += size) chunks.push(bytes.subarray(at, at + size));
  return chunks;
}

describe('a frame', () => {
  test('is encoded as a four-byte length, a type byte and the body', () => {
    expect(Buffer.from(frame(FRAME.control, Uint8Array.of(0xaa, 0xbb))).toString('hex')).toBe(
      '0000000210aabb',
    );
  });

  test('may be empty', () => {
    expect(readAll([frame(FRAME.rekey, new Uint8Array(0))]).frames).toEqual([[18, '']]);
  });
});

describe('the frame reader', () => {
  const stream = Buffer.from('0000000210aabb' + '0000000012' + '0000000311010203', 'hex');
  const expected = [
    [16, 'aabb'],
    [18, ''],
    [17, '010203'],
  ];

  test.each([1, 2, 3, 4, 5, 6, 7, 100])('gives the same frames in chunks of %i bytes', (size) => {
    expect(readAll(chopped(stream, size))).toEqual({
      frames: expected,
      error: null,
      bufferedBytes: 0,
    });
  });

  test('gives the same frames however the bytes are split', async () => {
    const type = fc.constantFrom(...Object.values(FRAME));
    const frames = fc.array(fc.tuple(type, fc.uint8Array({ maxLength: 900 })), { maxLength: 8 });
    await fc.assert(
      fc.property(frames, fc.array(fc.nat(1_200), { maxLength: 40 }), (sent, cuts) => {
        const bytes = Buffer.concat(sent.map(([type, body]) => frame(type, body)));
        const bounds = [...cuts.filter((cut) => cut < bytes.length), 0, bytes.length];
        bounds.sort((a, b) => a - b);
        const chunks = bounds.slice(1).map((end, i) => bytes.subarray(bounds[i], end));
        const got = readAll(chunks);
        expect(got.frames).toEqual(sent.map(([t, body]) => [t, Buffer.from(body).toString('hex')]));
        expect(got.bufferedBytes).toBe(0);
      }),
    );
  });

  test('copies an unfinished frame, so that the caller may overwrite its chunk', () => {
    const reader = new FrameReader(100);
    const chunk = Buffer.from('0000000210aa', 'hex');
    reader.push(chunk, () => true);
    chunk.fill(0xff);
    const bodies: string[] = [];
    reader.push(Uint8Array.of(0xbb), (_, body) => {
      bodies.push(Buffer.from(body).toString('hex'));
      return true;
    });
    expect(bodies).toEqual(['aabb']);
  });

  test('counts the bytes of an unfinished frame', () => {
    expect(readAll([Buffer.from('0000000910aabb', 'hex')]).bufferedBytes).toBe(7);
    expect(readAll([Buffer.from('000000', 'hex')]).bufferedBytes).toBe(3);
  });

  test('stops permanently when the handler returns false', () => {
    const reader = new FrameReader(100);
    const types: number[] = [];
    const take = (type: number) => {
      types.push(type);
      return false;
    };
    expect(reader.push(stream, take)).toBe(null);
    expect(reader.push(stream, take)).toBe(null);
    expect(types).toEqual([16]);
    expect(reader.bufferedBytes).toBe(0);
  });

  test('applies a size limit that a handler has raised to the next frame of the same chunk', () => {
    const reader = new FrameReader(1);
    const lengths: number[] = [];
    const bytes = Buffer.from('0000000104aa' + '0000000310010203', 'hex');
    const error = reader.push(bytes, (_, body) => {
      lengths.push(body.length);
      reader.limitBytes = 3;
      return true;
    });
    expect([error, lengths]).toEqual([null, [1, 3]]);
  });
});

describe('an invalid frame header', () => {
  const at = (hex: string, limitBytes: number) => readAll([Buffer.from(hex, 'hex')], limitBytes);

  test('with a length above the limit is refused before the body arrives', () => {
    expect(at('0000000310', 2)).toEqual({ frames: [], error: 'too_large', bufferedBytes: 0 });
    expect(at('0000000210', 2)).toEqual({ frames: [], error: null, bufferedBytes: 5 });
  });

  test.each([
    ['4 GiB', 'ffffffff10'],
    ['the sign bit', '8000000010'],
    ['HTTP', Buffer.from('GET / HTTP/1.1').toString('hex')],
  ])('is refused as `too_large` (%s)', (_, hex) => {
    expect(at(hex, 65_573).error).toBe('too_large');
  });

  test.each([
    ['a greeting', '160301020001'],
    ['an alert', '15030300020250'],
  ])('is recognized as TLS traffic (%s)', (_, hex) => {
    expect(at(hex, 1_024).error).toBe('tls');
  });

  test('is refused for a type that no node sends', () => {
    expect(at('000000000000', 100).error).toBe('unknown_type');
    expect(at('0000000015', 100).error).toBe('unknown_type');
  });

  test('is refused when it comes byte by byte, and nothing is read after it', () => {
    const bytes = Buffer.from('0000000910' + '0000000012', 'hex');
    expect(readAll(chopped(bytes, 1), 8)).toEqual({
      frames: [],
      error: 'too_large',
      bufferedBytes: 0,
    });
  });
});

describe('a large frame', () => {
  const body = new Uint8Array(60_000).map((_, at) => at);
  const bytes = Buffer.concat([frame(FRAME.part, body), frame(FRAME.control, Uint8Array.of(1))]);

  test.each([1, 100, 8_191, 25_000])(
    'is reassembled from chunks of %i bytes that arrive in one reused buffer',
    (size) => {
      const reader = new FrameReader(60_000);
      const buffer = new Uint8Array(size);
      const bodies: Uint8Array[] = [];
      for (const chunk of chopped(bytes, size)) {
        buffer.set(chunk);
        reader.push(buffer.subarray(0, chunk.length), (_, read) => {
          expect(read.buffer.byteLength).toBeLessThanOrEqual(75_000);
          return bodies.push(new Uint8Array(read)) > 0;
        });
      }
      expect(bodies.map((read) => Buffer.compare(read, body))).toEqual([0, 1]);
      expect(bodies[1]).toEqual(Uint8Array.of(1));
    },
  );

  test('that arrives in one chunk is passed on without a copy', () => {
    const buffers: unknown[] = [];
    new FrameReader(60_000).push(bytes, (_, read) => buffers.push(read.buffer) > 0);
    expect(buffers[0]).toBe(bytes.buffer);
  });
});

test('a large frame in small pieces is read in linear time', () => {
  const bytes = frame(FRAME.data, new Uint8Array(1_048_576).fill(7));
  const { frames } = readAll(chopped(bytes, 7), 1_048_576);
  expect(frames.map(([type, hex]) => [type, hex.length / 2])).toEqual([[17, 1_048_576]]);
});

test('the buffer of a frame that was reassembled from two chunks is not returned to the pool while its handler runs', () => {
  const reader = new FrameReader(512);
  for (const chunk of chopped(frame(FRAME.data, Uint8Array.of(7, 7)), 6)) {
    reader.push(chunk, (_, body) => {
      Slab.take(512).bytes.fill(0);
      expect([...body]).toEqual([7, 7]);
      return true;
    });
  }
  expect.assertions(1);
});
