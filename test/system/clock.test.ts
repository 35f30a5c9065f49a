import { execFileSync } from 'node:child_process';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { systemClock } from '../../src/system/clock.ts';

afterEach(() => {
  vi.useRealTimers();
});

const fired = (delayMs: number) =>
  new Promise<void>((resolve) => {
    systemClock.setTimeout(resolve, delayMs);
  });

describe('the system clock', () => {
  it('is not affected by fake timers', async () => {
    vi.useFakeTimers({
      now: 0,
      toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'Date', 'performance'],
    });
    const before = systemClock.now();
    await fired(2);
    await new Promise<void>((resolve) => {
      systemClock.afterPoll(() => systemClock.endOfTurn(resolve));
    });
    expect(systemClock.now()).toBeGreaterThan(before);
    expect(systemClock.wallNow()).toBeGreaterThan(1_700_000_000_000);
  });

  it('fires after the deadline, never before it', async () => {
    const before = systemClock.now();
    await fired(5.5);
    expect(systemClock.now() - before).toBeGreaterThanOrEqual(5);
  });

  it('agrees with other processes on the uptime of the machine', () => {
    const machineMs = () => systemClock.now() - systemClock.machineStartedAt;
    const before = machineMs();
    const program = 'console.log(Number(process.hrtime.bigint()) / 1e6)';
    const there = Number(execFileSync(process.execPath, ['-e', program], { encoding: 'utf8' }));
    expect(there).toBeGreaterThan(before);
    expect(there).toBeLessThan(machineMs());
  });

  it('does not fire a cleared timer, and does not fire a one-month timer immediately', async () => {
    const seen: string[] = [];
    systemClock.clearTimeout(systemClock.setTimeout(() => seen.push('cleared'), 1));
    const month = systemClock.setTimeout(() => seen.push('month'), 30 * 86_400_000);
    systemClock.clearTimeout('not one of its timers');
    await fired(10);
    systemClock.clearTimeout(month);
    expect(seen).toEqual([]);
  });

  it('runs `endOfTurn` callbacks after the current code, and `afterPoll` callbacks after those', async () => {
    const seen: string[] = [];
    await new Promise<void>((resolve) => {
      systemClock.afterPoll(() => {
        seen.push('poll');
        resolve();
      });
      systemClock.endOfTurn(() => seen.push('turn'));
      seen.push('now');
    });
    expect(seen).toEqual(['now', 'turn', 'poll']);
  });
});
