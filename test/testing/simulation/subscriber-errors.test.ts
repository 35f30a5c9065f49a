import { Subject } from 'rxjs';
import { timeoutProvider } from 'rxjs/internal/scheduler/timeoutProvider';
import { describe, expect, it } from 'vitest';
import { catchingSubscribers } from '../../../src/testing/simulation/subscriber-errors.ts';

const cause = new Error('expected something else');

const fail = () => {
  throw cause;
};

describe('an error thrown by a subscriber', () => {
  it('is reported synchronously, and the result of the wrapped function is returned', () => {
    const seen: unknown[] = [];
    const subject = new Subject<void>();
    subject.subscribe(fail);
    const result = catchingSubscribers(
      (error) => seen.push(error),
      () => {
        subject.next();
        return seen.length;
      },
    );
    expect(result).toBe(1);
    expect(seen).toEqual([cause]);
  });

  it('is left to RxJS again afterwards, even when the wrapped function throws', () => {
    const before = timeoutProvider.delegate;
    expect(() => catchingSubscribers(() => {}, fail)).toThrow(cause);
    expect(timeoutProvider.delegate).toBe(before);
  });
});
