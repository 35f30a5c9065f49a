import { setImmediate } from 'node:timers/promises';
import { BurstWindow } from '../../../src/durable/routing/burst-window.ts';
import { EntityError, type EntityErrorReason } from '../../../src/errors/durable.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

interface Options {
  readonly kind?: string;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly to?: () => string;
}

export function lab() {
  const clock = new TestClock();
  const window = new BurstWindow(clock);
  const sent: string[] = [];
  const failed: string[] = [];
  const pending: ((reason?: EntityErrorReason) => void)[] = [];
  /** A name such as `a:2` is the second call for the entity `a`. */
  const call = (
    name: string,
    { kind = 'jobs', timeoutMs, signal, to = () => 'n1' }: Options = {},
  ) => {
    const entity = `${kind}/${name.split(':')[0]}`;
    const deadline = window.deadline(timeoutMs);
    const send = () =>
      new Promise<void>((resolve, reject) => {
        deadline.follow(null);
        sent.push(name);
        pending.push((reason) =>
          reason ? reject(new EntityError(entity, reason, 'no')) : resolve(),
        );
      });
    const failure = (reason: string) => {
      failed.push(`${name} ${reason} at ${clock.now()}`);
      return new Error(reason);
    };
    window.run({ kind, entity, deadline, signal, destination: to, send, failure }).catch(() => {});
    return deadline;
  };
  const burst = (count: number, options?: Options) => {
    for (let n = 0; n < count; n += 1) call(`j${n}`, options);
    clock.settle();
  };
  const reply = async (count: number, reason?: EntityErrorReason) => {
    for (const end of pending.splice(0, count)) end(reason);
    await setImmediate();
    await clock.advance(0);
  };
  return { clock, window, sent, failed, call, burst, reply };
}
