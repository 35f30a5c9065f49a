/** Decides what becomes of the items of a call that has failed, and of their key. */
import { KeyBlockedError } from '../../errors/durable.ts';
import { shortened, thrownText } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import { STEPS } from '../../limits/steps.ts';
import { unquotedText, withQuotable } from '../../redaction/quoted-secrets.ts';
import { withoutUrlPasswords } from '../../redaction/redacted-text.ts';
import { secretsIn } from '../../redaction/redaction.ts';
import type { EffectHost } from '../executor/logic/effects.ts';
import { isLastError, retryDelayMs, type StepRules } from '../machine/attempts.ts';
import { now } from '../machine/now.ts';
import type { Backlog } from './backlog.ts';
import { isOwnKey, isShared } from './item.ts';
import type { KeyContext } from './key-state.ts';
import type { Item } from './outcomes.ts';
import { forItem } from './turn.ts';

export interface FailureRules {
  readonly step: StepRules;
  readonly mayFail: boolean;
}

export interface FailedTurn {
  readonly host: EffectHost;
  readonly backlog: Backlog;
  /** The items of the call. There are none if the turn has failed outside a call. */
  readonly items: readonly Item[];
  readonly error: unknown;
  /** True if the turn was started to retry the key's `failure`. */
  readonly isRetry: boolean;
}

export interface TurnEnd {
  readonly change: Partial<KeyContext>;
  readonly follows: 'next' | 'backOff' | 'block';
}

export function afterFailure(rules: FailureRules, context: KeyContext, turn: FailedTurn): TurnEnd {
  const { key: queueKey, failure } = context;
  const { host, backlog, items, isRetry } = turn;
  const [first] = items;
  if (first === undefined) return withoutCall(context, turn);
  const [item, key] = [`${first.row.id}`, backlog.keyOf(first)];
  const attempt = failure?.item === item ? failure.attempts + 1 : 1;
  const inputs = items.map(({ read }) => read?.event.input);
  const secrets = secretsIn(inputs, (name) => host.isSecret(name));
  const error = withQuotable(forItem(turn.error, key, attempt), secrets);
  const isLast = isLastError(rules.step, attempt, error);
  // With many retries, the good items of a batch must not wait until they expire with the bad one.
  const isSplit = items.length > 1 && (isLast || attempt > STEPS.retries);
  // After the last attempt, only the error's `retryAfterMs` delays the key's next call.
  const delays = isLast ? { ...rules.step, minDelayMs: 0 } : rules.step;
  const delayMs = retryDelayMs(delays, attempt, error, host.chance());
  const retryAt = Math.ceil(now() + delayMs);
  const next = isLast && !isSplit ? null : retryAt;
  host.attemptFailed({ step: 'run', key, attempt, error, retryAt: next, isItem: true });
  const goOn = (change: Partial<KeyContext>): TurnEnd => {
    const cleared = { ...change, ...(isRetry && { failure: null }) };
    if (delayMs === 0 || isShared(queueKey)) return { change: cleared, follows: 'next' };
    const until = Math.max(context.retryAt, retryAt);
    return { change: { ...cleared, retryAt: until }, follows: 'backOff' };
  };
  // Items without a key promise no order, so the good ones must not wait behind the bad one.
  if (isSplit && isOwnKey(queueKey))
    for (const each of items) backlog.moveAside([each], retryAt, textOf(error));
  if (isSplit) return goOn({ careful: { items: items.length, size: 1 } });
  const isOrdered = !isShared(queueKey) && !isOwnKey(queueKey);
  if (isLast && (rules.mayFail || !isOrdered || fieldsOf(error).retryable === false)) {
    first.outcome = { reason: 'item_failed', cause: error };
    return goOn({});
  }
  const text = textOf(error);
  if (isShared(queueKey)) {
    backlog.moveAside(items, retryAt, text);
    return { change: {}, follows: 'next' };
  }
  if (isLast) host.warn(new KeyBlockedError(text));
  // Of calls that ran side by side, the oldest is retried first.
  const isKept = failure !== null && !isRetry && Number(failure.item) < first.row.id;
  const change = {
    failure: isKept ? failure : { item, attempts: attempt, error: text },
    retryAt: Math.max(context.retryAt, retryAt),
  };
  return { change, follows: isLast ? 'block' : 'backOff' };
}

/**
 * A turn that fails outside a call has waited too long for the store, which is no fault of the key.
 * Or else the function `limit` has failed, or too many crashes have interrupted the turn.
 */
function withoutCall({ failure }: KeyContext, turn: FailedTurn): TurnEnd {
  const { host, backlog, error } = turn;
  if (fieldsOf(error).reason === 'timeout') return { change: {}, follows: 'next' };
  const text = textOf(error);
  host.attemptFailed({ step: 'run', key: '', attempt: 1, error, retryAt: null, isItem: true });
  host.warn(new KeyBlockedError(text));
  const item = `${backlog.first?.row.id ?? failure?.item ?? 0}`;
  return { change: { failure: { item, attempts: 1, error: text } }, follows: 'block' };
}

/** The error as it is stored, without the secrets of its items. */
function textOf(error: unknown): string {
  return shortened(withoutUrlPasswords(unquotedText(thrownText(error), error))) || 'no message';
}
