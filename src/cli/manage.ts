/** `retry` and `forget`, of one entity or of many. Both need nodes with `guestsMayManage`. */
import type { Call, Command } from './call.ts';
import { confirm } from './confirm.ts';
import { NoEffectError, UsageError } from './failures.ts';
import { actOnMany, isMany } from './many.ts';
import { finishedEntity, glance, missingEntity } from './no-effect.ts';
import { findEntity } from './targets.ts';

const BEGUN =
  'Done means that the work has restarted. It may halt again: see `ls entities --halted`.';

const IDLE =
  'They did not need it, or a node has failed after it had retried them. See what is left with `ls entities` and the same filters.';

export const retry: Command = {
  takes: ['ENTITY|KIND'],
  optional: 1,
  own: ['filters', 'restart', 'reset'],
  run: async (call) => {
    const { guest, target, options, flags } = call;
    const { restart = false, 'reset-attempts': resetAttempts } = flags;
    const request = { ...options, restart, resetAttempts };
    const idle = restart ? 'ran no invocation' : 'needed no retry';
    if (isMany(call)) {
      return actOnMany(call, {
        will: restart ? 'have their running invocations restarted' : 'be retried',
        idle,
        idleHint: IDLE,
        done: restart ? undefined : BEGUN,
        // They run nothing, and whoever restarts what hangs has not looked at their errors.
        sparesHalted: restart && !call.filter.isHalted,
        on: (handle, key) => handle.retry(key, request),
      });
    }
    if (target === '') throw new UsageError('name an ENTITY, or pass a filter such as --halted');
    const { ref, handle } = await findEntity(guest, target);
    if (await handle.retry(ref.key, request)) return;
    call.warn(whyIdle(call, await glance(ref)));
  },
};

function whyIdle({ target, flags }: Call, found: Awaited<ReturnType<typeof glance>>) {
  if (found === 'missing') return missingEntity(target);
  if (found === 'finished') return finishedEntity(target);
  return flags.restart
    ? new NoEffectError(`${target} runs no invocation`, '`chartmesh show` shows what it waits for.')
    : new NoEffectError(`${target} is not halted`, 'For an invocation that hangs, add --restart.');
}

const ERASED = 'be erased permanently, with state, history and dead letters';
const PURGED = 'be erased permanently, with state, history, dead letters and waiting messages';

export const forget: Command = {
  takes: ['ENTITY|KIND'],
  own: ['filters', 'purge'],
  run: async (call) => {
    const { guest, target } = call;
    const options = { ...call.options, purge: call.flags.purge };
    const will = options.purge ? PURGED : ERASED;
    if (target === '') throw new UsageError('name an ENTITY, or a KIND and a filter');
    if (isMany(call)) {
      return actOnMany(call, {
        will,
        idle: 'did not exist',
        on: (handle, key) => handle.forget(key, options).then(() => true),
      });
    }
    const { ref, handle } = await findEntity(guest, target);
    const isMissing = (await glance(ref)) === 'missing';
    // An entity that has expired may have left its dead letters and its answers.
    await confirm(call, [
      isMissing ? `all that ${target} has left will be erased` : `${target} will ${will}`,
    ]);
    await handle.forget(ref.key, options);
    if (isMissing) call.warn(missingEntity(target));
  },
};
