import { describe, expect, it } from 'vitest';
import type { Resolved } from '../../src/ports.ts';
import { Lookups } from '../../src/system/lookups.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';

/** A name server that answers after 20 ms, but never for names that begin with `mute`. */
function process() {
  const clock = new TestClock();
  const lookedUp: string[] = [];
  const threads = { taken: 0, most: 0 };
  const isMute = { now: (host: string) => host.startsWith('mute') };
  const lookups = new Lookups({
    clock,
    lookUp: (host, done) => {
      lookedUp.push(host);
      threads.taken += 1;
      threads.most = Math.max(threads.most, threads.taken);
      const mute = isMute.now(host);
      clock.setTimeout(
        () => {
          threads.taken -= 1;
          done(mute ? { ok: false, error: new Error(host) } : { ok: true, addresses: [host] });
        },
        mute ? 10_000 : 20,
      );
    },
    isAnswered: (host, done) => {
      const mute = isMute.now(host);
      clock.setTimeout(() => done(!mute), mute ? 4_000 : 20);
    },
  });
  /** The answers, with the time of each. */
  const answers = new Map<string, string>();
  const resolve = (host: string) =>
    lookups.resolve(host, (result: Resolved) => {
      answers.set(host, `${result.ok ? 'found' : 'failed'} at ${clock.now()}`);
    });
  return { clock, lookedUp, threads, isMute, answers, resolve };
}

describe('DNS lookups', () => {
  it('for names that never resolve occupy only one thread of the pool at a time', () => {
    const { clock, threads, resolve } = process();
    for (let round = 0; round < 100; round += 1) {
      for (let name = 1; name <= 5; name += 1) resolve(`mute${name}`);
      clock.advance(1_000);
    }
    expect(threads.most).toBe(1);
  });

  it('resolve a name promptly while other lookups hang', () => {
    const { clock, threads, answers, resolve } = process();
    for (const host of ['mute1', 'mute2', 'mute3', 'early']) resolve(host);
    clock.advance(2_000);
    resolve('late');
    clock.advance(100);
    expect(Object.fromEntries(answers)).toEqual({ early: 'found at 540', late: 'found at 2040' });
    expect(threads).toEqual({ taken: 1, most: 2 });
    clock.advance(10_000);
    expect([...answers.values()].slice(2)).toEqual([
      'failed at 4500',
      'failed at 4500',
      'failed at 10000',
    ]);
  });

  it('skip a name whose lookup hung until the name server answers for it', () => {
    const { clock, lookedUp, isMute, answers, resolve } = process();
    resolve('mute');
    clock.advance(10_000);
    resolve('mute');
    clock.advance(5_000);
    expect([lookedUp, answers.get('mute')]).toEqual([['mute'], 'failed at 14000']);
    isMute.now = () => false;
    resolve('mute');
    clock.advance(40);
    expect([lookedUp, answers.get('mute')]).toEqual([['mute', 'mute'], 'found at 15040']);
  });

  it('retry a name whose lookup hung after five minutes, since it may resolve from another source than DNS', () => {
    const { clock, lookedUp, resolve } = process();
    resolve('mute');
    clock.advance(310_000);
    resolve('mute');
    expect(lookedUp).toEqual(['mute', 'mute']);
  });

  it('share one result among concurrent callers, except those that cancel', () => {
    const { clock, lookedUp, answers, resolve } = process();
    resolve('a')();
    resolve('a');
    resolve('b')();
    clock.advance(100);
    expect(lookedUp).toEqual(['a']);
    expect([...answers]).toEqual([['a', 'found at 20']]);
  });
});
