import { describe, expect, it } from 'vitest';
import { batches } from '../../../src/node/session/batches.ts';
import type { ControlMessage } from '../../../src/wire/messages.ts';

const view: ControlMessage = { type: 'view', after: '', upTo: null, pull: false, entries: [] };
const ping = (nonce: number): ControlMessage => ({ type: 'ping', nonce });

describe('the control messages of one tick', () => {
  it('travel in one record when they are small', () => {
    expect(batches([ping(1), ping(2), ping(3)])).toEqual([[ping(1), ping(2), ping(3)]]);
  });

  it('keep their order when membership views among them each get a record of their own', () => {
    expect(batches([ping(1), view, view, ping(2), ping(3)])).toEqual([
      [ping(1)],
      [view],
      [view],
      [ping(2), ping(3)],
    ]);
  });

  it('are split into records of 128 messages', () => {
    const many = Array.from({ length: 600 }, (_, nonce) => ping(nonce));
    expect(batches(many).map(({ length }) => length)).toEqual([128, 128, 128, 128, 88]);
  });
});
