import { EntityError, PoisonError, UnreadableRecordError } from '../../errors/durable.ts';
import { safely } from '../../errors/explained-text.ts';
import { ignoredRetryAfter } from '../../errors/retry-after.ts';
import {
  explainedText,
  isError,
  namedText,
  redactedTextOf,
  textOf,
} from '../../errors/short-text.ts';
import { namedSteps, repetitionWarning } from '../../errors/steps.ts';
import { ClusterError, type ConnectReason, preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import type { ClusterEvent, DeadLetterEvent, SessionCause } from '../../inspect/events.ts';
import { PERSISTENT_REFUSALS } from '../../machines/absence.ts';
import { NodeId } from '../../membership/node-id.ts';
import { isGuestId } from '../../membership/node-name.ts';
import type { Logger } from '../../ports.ts';
import { ErrorRedactor } from '../../redaction/error-redactor.ts';
import { counted, plural } from '../../support/plurals.ts';
import { quoted } from '../../support/shell.ts';
import { singleLine } from '../../support/single-line.ts';
import { writeLog } from '../../system/output.ts';
import { guarded } from './callbacks.ts';

type Level = keyof Logger;

/** All other events are logged as `warn`. */
const LEVELS: { readonly [T in ClusterEvent['type']]?: Level } = {
  'node.up': 'info',
  'guest.joined': 'info',
  'guest.left': 'info',
  'session.opened': 'debug',
  'session.closed': 'debug',
  'peer.suspect': 'info',
  'peer.fresh': 'info',
  'health.changed': 'info',
  'seed.self': 'info',
  'name.conflict': 'error',
  'address.unreachable': 'error',
  'actor.failed': 'error',
  'actor.threw': 'error',
  'service.threw': 'error',
  'entity.halted': 'error',
  'entity.troubled': 'error',
  'store.failed': 'error',
  'store.recovered': 'info',
  'store.rewound': 'error',
  'observer.failed': 'error',
};

/** The ends of a session that an operator should know of. */
const CLOSING_REASONS: Readonly<Partial<Record<SessionCause, string>>> = {
  tampered:
    'a record was damaged, repeated or out of order. If this repeats, check the network and any proxy between the two hosts.',
  certificate_retired:
    'its certificate was revoked, or its CA is no longer in tls.ca. To let it join again, give it a new certificate.',
};

export function levelOf(event: ClusterEvent): Level {
  const isGracefulShutdown = event.type === 'node.down' && event.reason === 'graceful_shutdown';
  // A dead letter is an acknowledged event that never ran, so its expiry is more than routine.
  const isRoutine = event.type === 'data.expired' && event.data !== 'deadLetters';
  if (event.type === 'session.closed' && event.cause in CLOSING_REASONS) return 'warn';
  if (event.type === 'limit.paused') return event.isLong ? 'warn' : 'info';
  return isGracefulShutdown || isRoutine ? 'info' : (LEVELS[event.type] ?? 'warn');
}

/**
 * Logs an event as structured fields plus a message, to which `remark` is appended. Errors of the
 * logger itself are ignored.
 */
export const logEvent = guarded(
  (
    logger: Logger | undefined,
    event: ClusterEvent,
    redactor: ErrorRedactor = new ErrorRedactor(fieldsOf(event).error),
    remark?: string,
  ) => {
    if (!logger) return undefined;
    const text = `chartmesh ${describe(event, redactor.text)}${remark ? `. ${remark}` : ''}`;
    return writeLog(logger, levelOf(event), event, text, redactor);
  },
  () => {},
);

/** Hides the secrets in the text of an error. */
export type Redact = (text: string) => string;

type Text<TEvent> = (event: TEvent, redact: Redact) => string;
type Texts = { readonly [T in ClusterEvent['type']]?: Text<Extract<ClusterEvent, { type: T }>> };

const HALT_REMEDY =
  'Fix the cause, then call retry(key) or run `chartmesh retry`. ' +
  'If a retry cannot succeed, see `chartmesh resolve` and `chartmesh retry --event`.';
const OUTPUTS_REMEDY =
  "If you have fixed the machine, retry with outputs: 'use' (--outputs use), which does not " +
  'call the step again. If you have fixed what the step returns, retry with outputs: ' +
  "'discard', which calls it again.";
const UNEXPECTED_REMEDY = 'chartmesh retries. If this repeats, please report it as a bug.';

/** The message for each event type. It may omit fields, which the structured log still has. */
const TEXTS: Texts = {
  'node.up': ({ nodeId }) => `node up: ${nodeId}`,
  'node.down': ({ nodeId, reason }) => `node down: ${nodeId} (${reason})`,
  'guest.joined': ({ nodeId, address }) => `guest ${nodeId} has joined from ${address}`,
  'guest.left': ({ nodeId }) => `guest ${nodeId} has left`,
  'session.closed': ({ type, nodeId, cause }) =>
    cause in CLOSING_REASONS
      ? `the link to ${nodeId} was closed, because ${CLOSING_REASONS[cause]}`
      : type,
  'peer.refused': ({ direction, nodeId, address, reason, detail }) =>
    `${direction} handshake with ${nodeId ?? 'an unknown node'} at ${address} refused (${reason}): ${detail}`,
  'link.reset': ({ host, suppressed }) =>
    `too many handshakes: a connection from ${host} was reset (earlier resets that were not logged: ${suppressed})`,
  'peer.unreachable': ({ nodeId, failure }) => `${nodeId} cannot be reached (${failure})`,
  'link.fault': ({ nodeId, witnesses }) =>
    `the link to ${nodeId} is broken, but that node is still reachable from ${witnesses.join(', ')}`,
  'node.held': ({ nodeId, holdMs }) =>
    `${nodeId} is flapping (it keeps disconnecting), so its nodeUp event is delayed by ${holdMs} ms`,
  'health.changed': ({ score }) => `health score of this node: ${score} of 8, 0 is healthy`,
  'seed.unreachable': ({ seed, failure }) => `seed ${seed} cannot be reached (${failure})`,
  'seed.self': ({ seed }) => `seed ${seed} is this node itself`,
  'name.conflict': ({ nodeId, address }) =>
    `another running node has the id ${nodeId} (${address})`,
  'address.unreachable': ({ nodeId, advertised, failure, observed }) =>
    `${nodeId} advertises ${advertised}, where ${describeDialBack(failure)}; it connects from ${observed}`,
  'actor.restarted': ({ behavior, number, error }, redact) =>
    `actor ${number} (${behavior}) is restarted after ${error === undefined ? 'its end' : redactedTextOf(error, redact)}`,
  'actor.failed': ({ behavior, number, error }, redact) =>
    `actor ${number} (${behavior}) ended with ${redactedTextOf(error, redact)}`,
  'actor.threw': ({ behavior, number, error, location }, redact) =>
    withLocation(`actor ${number} (${behavior}) threw ${namedText(error, redact)}`, location),
  'service.threw': ({ service, method, error, location }, redact) =>
    withLocation(
      `the method ${method} of the service ${service} threw ${namedText(error, redact)}`,
      location,
    ),
  'entity.halted': ({ entity, error, atMostOnceSteps, succeededSteps }, redact) =>
    `entity ${entity} is halted: ${explained(error, redact, haltRemedy(error, atMostOnceSteps, succeededSteps))}`,
  'entity.troubled': ({ entity, error }, redact) =>
    `entity ${entity}: ${explained(error, redact, hintOf(error) ?? UNEXPECTED_REMEDY)}`,
  'step.failed': describeAttempt,
  'store.failed': ({ store, error }, redact) =>
    `entities wait for the ${store} store: ${explained(error, redact, hintOf(error) ?? UNEXPECTED_REMEDY)}`,
  'store.recovered': ({ store }) => `the ${store} store is available again: its entities resume`,
  'store.rewound': ({ store }) =>
    `the ${store} store has lost commits, as after a restore or a fail-over: acknowledged events may be missing, and steps may run again. Reconcile recently changed entities with your other systems.`,
  'data.expired': describeExpired,
  'limit.paused': describePause,
  'letter.dead': describeLetter,
  'timer.late': ({ lagMs }) => `this process was paused or busy for ${Math.round(lagMs)} ms`,
  'observer.failed': ({ observer, error }, redact) =>
    `${observer} threw: ${redactedTextOf(error, redact)}`,
  warning: ({ message }) => message,
};

/** Formats an event as one human-readable line. */
export function describe(
  event: ClusterEvent,
  redact: Redact = new ErrorRedactor(fieldsOf(event).error).text,
): string {
  const text = TEXTS[event.type] as Text<ClusterEvent> | undefined;
  return singleLine(text?.(event, redact) ?? event.type);
}

/** Appends the place at which an error was thrown, if it is known. */
export function withLocation(text: string, location: string | undefined): string {
  if (location === undefined) return text;
  return `${text.replace(/\.$/, '')}. Thrown at ${singleLine(location)}`;
}

function describeDialBack(failure: string): string {
  if (failure === 'certificate') return 'the certificate is refused';
  return `it does not answer (${failure})`;
}

function describeExpired({ kind, data, count }: Extract<ClusterEvent, { type: 'data.expired' }>) {
  const deleted = (one: string, several?: string) =>
    `deleted ${counted(count, one, several)} of the kind ${kind}`;
  if (data === 'entities')
    return `forgetAfterMs or forgetSoonerMs has ${deleted('finished entity', 'finished entities')}`;
  if (data === 'history') return `history.keepMs has ${deleted('entry', 'entries')}`;
  return `forgetAfterMs has ${deleted('dead letter')}: these events never ran. See the others with \`chartmesh ls dead-letters\`, and resend or discard them before they expire.`;
}

function describePause({ limit, until, isLong }: Extract<ClusterEvent, { type: 'limit.paused' }>) {
  const text = `the limit ${limit} is paused until ${dateText(until)}, by an error's retryAfterMs`;
  if (!isLong) return text;
  return `${text}. Check that the step passes a duration in milliseconds, and not a date. To end the pause, run \`chartmesh resume ${quoted(limit)}\`.`;
}

type AttemptEvent = Extract<ClusterEvent, { type: 'step.failed' }>;

function describeAttempt(event: AttemptEvent, redact: Redact): string {
  const { entity, step, attempt, error } = event;
  const cause = explained(error, redact, attemptRemedy(event));
  return `entity ${entity}: attempt ${attempt} of the step ${step} failed: ${cause}`;
}

function attemptRemedy({ error, retryAt, hasAdvanced, isItem }: AttemptEvent): string {
  // A timeout after a checkpoint is how a long step works, so the error's hint does not apply.
  if (hasAdvanced && retryAt !== null) {
    const next = `It has saved a new checkpoint, so its retries start over. The next attempt continues from there at ${dateText(retryAt)}.`;
    return [ignoredRetryAfter(error), next].filter(Boolean).join(' ');
  }
  const ending = isItem
    ? 'The item becomes a dead letter, or blocks its key.'
    : "The entity halts, unless `onError` or the step's `mayFail` handles the error.";
  const next =
    retryAt === null
      ? `It is not retried. ${ending}`
      : `The next attempt is at ${dateText(retryAt)}; if it keeps failing, fix the cause.`;
  return [hintOf(error), ignoredRetryAfter(error), next].filter(Boolean).join(' ');
}

/** Formats a time. `toISOString` would throw if a very long backoff has put it out of range. */
function dateText(at: number): string {
  return new Date(at).toJSON() ?? String(at);
}

function describeLetter(event: DeadLetterEvent, redact: Redact): string {
  const { target, from, reason, message, count, error } = event;
  if (message === null) {
    return `${counted(count, 'message')} from ${from} to ${target} ${plural(count, 'was', 'were')} lost, because a node or the link between the two went down before delivery`;
  }
  if (reason === 'entity') {
    const cause = explained(error, redact, hintOf(error) ?? 'Fix the cause, and send it again.');
    return `entity ${target}: dead letter ${preview(message)} from ${from}: ${cause}`;
  }
  // A schema's error quotes the rejected value, and logs must not show the content of messages.
  const cause =
    error === undefined || reason === 'invalid' ? '' : `: ${redactedTextOf(error, redact)}`;
  return `a message (${preview(message)}) from ${from} to ${target} failed (${reason})${cause}`;
}

/** The error with its causes, followed by the remedy. */
function explained(error: unknown, redact: Redact, remedy: string): string {
  // The cause of this error quotes the refused value, and logs must not show the content of events.
  const isQuoting = EntityError.is(error) && error.reason === 'invalid';
  const text = isQuoting
    ? redactedTextOf(error, redact)
    : safely(() => explainedText(error, isError(error) ? String(error) : '', redact));
  return text.includes(remedy) ? text : `${text.replace(/\.$/, '')}. ${remedy}`;
}

function hintOf(error: unknown): string | undefined {
  return ClusterError.is(error) ? error.hint : undefined;
}

/** The remedy for a halt. It mentions `retry`, unless the error's own hint is the whole remedy. */
function haltRemedy(
  error: unknown,
  atMostOnceSteps: readonly string[] = [],
  succeededSteps?: readonly string[],
): string {
  if (UnreadableRecordError.is(error) || PoisonError.is(error)) return error.hint;
  const hint = ClusterError.is(error) && !error.message.includes(error.hint) ? error.hint : '';
  const remedies =
    atMostOnceSteps.length > 0 ? [repetitionWarning(atMostOnceSteps)] : [hint, HALT_REMEDY];
  const kept =
    succeededSteps && `The output of ${namedSteps(succeededSteps)} is kept. ${OUTPUTS_REMEDY}`;
  return [...remedies, kept].join(' ').trim();
}

/**
 * Refusals that are a mistake only at a seed. The address of a lost node may well have been taken
 * over by another program.
 */
const PERSISTENT_SEED_REFUSALS: ReadonlyMap<ConnectReason, string> = new Map([
  ['wrong_peer', '; correct or remove the name in the seed'],
  // This may be temporary: a proxy with no node behind it also closes each link.
  ['protocol', '; if this persists, correct the port of the seed'],
]);

/** Warns of a persistent refusal, once per reason and run. `events$` reports every refusal. */
export class Alarms {
  readonly #warn: (message: string, code: string) => void;
  readonly #reported = new Set<ConnectReason>();
  /**
   * Whether this node's own secret may still be the wrong one. False once this node has met another
   * node, or has warned about its secret.
   */
  #doubtsSecret: boolean;

  /** A node with a store dials its peers, and so has its own warning for a wrong secret. */
  constructor(warn: (message: string, code: string) => void, hasStore = false) {
    this.#doubtsSecret = !hasStore;
    this.#warn = warn;
  }

  check(event: ClusterEvent): void {
    if (event.type === 'node.up') this.#doubtsSecret = false;
    if (event.type !== 'peer.refused') return;
    if (event.direction === 'inbound') return this.#checkInbound(event);
    const { reason, seed } = event;
    const atSeed = seed === undefined ? undefined : PERSISTENT_SEED_REFUSALS.get(reason);
    const remedy = atSeed === undefined ? PERSISTENT_REFUSALS.get(reason) : `${atSeed} ${seed}`;
    if (remedy === undefined || this.#reported.has(reason)) return;
    this.#reported.add(reason);
    this.#warn(`this node may stay alone: ${describe(event)}${remedy}`, 'CHARTMESH_REFUSED');
  }

  /**
   * Warns if a dialling node's secret does not match. A node that is the cluster's only seed dials
   * nobody, so this is the only way for it to learn that its own secret may be wrong.
   */
  #checkInbound(event: Extract<ClusterEvent, { type: 'peer.refused' }>): void {
    if (!this.#doubtsSecret || event.reason !== 'auth' || this.#reported.has('auth')) return;
    // A guest gets the error itself, and may be a command with a mistyped secret.
    const id = event.nodeId === null ? undefined : NodeId.tryParse(event.nodeId);
    if (id === undefined || isGuestId(id)) return;
    this.#doubtsSecret = false;
    const message = `this node has met no other node, and its own secret may be the wrong one: ${describe(event)}`;
    this.#warn(message, 'CHARTMESH_SECRET_MISMATCH');
  }
}

/** The error's message followed by its hint, for errors that users only see in the log. */
export function withRemedy(error: unknown): string {
  const text = textOf(error);
  if (!ClusterError.is(error) || text.includes(error.hint)) return text;
  return `${text}. ${error.hint}`;
}
