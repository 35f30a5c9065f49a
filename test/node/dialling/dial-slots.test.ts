import { describe, expect, it } from 'vitest';
import { DialSlots } from '../../../src/node/dialling/dial-slots.ts';

function slots(max: number) {
  const all = new DialSlots(() => max);
  const went: string[] = [];
  const take = (name: string) => all.take(() => went.push(name));
  return { all, went, take };
}

describe('the slots that limit concurrent dials', () => {
  it('admit dials up to the limit, and the waiting ones in order', () => {
    const { went, take } = slots(2);
    const [a, b] = [take('a'), take('b')];
    take('c');
    take('d');
    expect(went).toEqual(['a', 'b']);
    a();
    expect(went).toEqual(['a', 'b', 'c']);
    b();
    expect(went).toEqual(['a', 'b', 'c', 'd']);
  });

  it('let other dials overtake a low-priority dial, but do not starve it', () => {
    const { all, went, take } = slots(1);
    const backs: (() => void)[] = [take('first')];
    all.take((giveBack) => {
      went.push('patient');
      backs.push(giveBack);
    }, true);
    for (let count = 1; count <= 9; count += 1) {
      all.take((giveBack) => {
        went.push(`${count}`);
        backs.push(giveBack);
      });
    }
    for (let back = backs.shift(); back; back = backs.shift()) back();
    expect(went.join(' ')).toBe('first 1 2 3 4 5 6 patient 7 8 9');
  });

  it('let a waiting low-priority dial be cancelled', () => {
    const { all, went, take } = slots(1);
    const first = take('first');
    const giveUp = all.take(() => went.push('patient'), true);
    giveUp();
    first();
    take('last');
    expect(went).toEqual(['first', 'last']);
  });

  it('ignore a second release of the same slot', () => {
    const { went, take } = slots(1);
    const a = take('a');
    take('b');
    take('c');
    a();
    a();
    expect(went).toEqual(['a', 'b']);
  });

  it('let a waiting dial be cancelled', () => {
    const { went, take } = slots(1);
    const a = take('a');
    const b = take('b');
    take('c');
    b();
    a();
    expect(went).toEqual(['a', 'c']);
  });

  it('pass on the slot of a dial that had to wait for it', () => {
    const { went, take } = slots(1);
    const a = take('a');
    const b = take('b');
    a();
    take('c');
    b();
    expect(went).toEqual(['a', 'b', 'c']);
  });

  it('keep working when a dial releases its slot inside its own start callback', () => {
    const { all, went, take } = slots(1);
    const a = take('a');
    // Releases its slot inside its own callback, as a dial to the node's own address does.
    const give: (() => void)[] = [];
    give.push(
      all.take(() => {
        went.push('b');
        for (const back of give) back();
      }),
    );
    take('c');
    a();
    expect(went).toEqual(['a', 'b', 'c']);
  });

  it('pass on no slot after the limit shrinks, and several after it grows', () => {
    let max = 2;
    const all = new DialSlots(() => max);
    const went: string[] = [];
    const take = (name: string) => all.take(() => went.push(name));
    const [a, b] = [take('a'), take('b')];
    for (const name of ['c', 'd', 'e']) take(name);
    max = 1;
    a();
    expect(went).toEqual(['a', 'b']);
    max = 2;
    b();
    expect(went).toEqual(['a', 'b', 'c', 'd']);
  });

  it('pass a slot through thousands of dials that release it at once', () => {
    const { all, went, take } = slots(1);
    const first = take('first');
    for (let count = 0; count < 20_000; count += 1) all.take((giveBack) => giveBack());
    take('last');
    first();
    expect(went).toEqual(['first', 'last']);
  });

  it('are not leaked when the start callback of a dial throws', () => {
    const { all, went, take } = slots(1);
    expect(() =>
      all.take(() => {
        throw new Error('no network');
      }),
    ).toThrow('no network');
    take('a');
    expect(went).toEqual(['a']);
  });
});
