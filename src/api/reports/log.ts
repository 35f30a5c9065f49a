import { textOf } from '../../errors/short-text.ts';
import { ClusterError, type ConnectReason, preview } from '../../errors.ts';
import type { ClusterEvent, DeadLetterEvent } from '../../inspect/events.ts';
import type { Logger } from '../../ports.ts';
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
  'entity.halted': 'error',
  'entity.troubled': 'error',
  'store.failed': 'error',
  'store.recovered': 'info',
  'store.rewound': 'error',
  'observer.failed': 'error',
};

export function levelOf(event: ClusterEvent): Level {
  const isGoodbye = event.type === 'node.down' && event.reason === 'graceful_shutdown';
  return isGoodbye ? 'info' : (LEVELS[event.type] ?? 'warn');
}

/** Logs an event: the event as fields, and a text. An error of the logger cannot be logged. */
export const logEvent = guarded(
  (logger: Logger | undefined, event: ClusterEvent) =>
    logger?.[levelOf(event)](event, `chartmesh ${describe(event)}`),
  () => {},
);

type Texts = {
  readonly [T in ClusterEvent['type']]?: (event: Extract<ClusterEvent, { type: T }>) => string;
};

/** Fields of the structured log are left out where the text is clear. */
const TEXTS: Texts = {
  'node.up': ({ nodeId }) => `node up: ${nodeId}`,
  'node.down': ({ nodeId, reason }) => `node down: ${nodeId} (${reason})`,
  'guest.joined': ({ nodeId, address }) => `guest ${nodeId} has joined from ${address}`,
  'guest.left': ({ nodeId }) => `guest ${nodeId} has left`,
  'peer.refused': ({ direction, nodeId, address, reason, detail }) =>
    `${direction} handshake with ${nodeId ?? 'an unknown node'} at ${address} refused (${reason}): ${detail}`,
  'link.reset': ({ host, suppressed }) =>
    `too many handshakes: a connection from ${host} was reset, and ${suppressed} before it`,
  'peer.unreachable': ({ nodeId, failure }) => `${nodeId} cannot be reached (${failure})`,
  'link.fault': ({ nodeId, witnesses }) =>
    `the link to ${nodeId} is broken; heard by ${witnesses.join(', ')}`,
  'node.held': ({ nodeId, holdMs }) => `${nodeId} comes and goes; nodeUp waits for ${holdMs} ms`,
  'health.changed': ({ score }) => `health score of this node: ${score} of 8, 0 is healthy`,
  'seed.unreachable': ({ seed, failure }) => `seed ${seed} cannot be reached (${failure})`,
  'seed.self': ({ seed }) => `seed ${seed} is this node itself`,
  'name.conflict': ({ nodeId, address }) =>
    `another running node has the id ${nodeId} (${address})`,
  'address.unreachable': ({ nodeId, advertised, failure, observed }) =>
    `${nodeId} advertises ${advertised}, where ${answerThere(failure)}; it connects from ${observed}`,
  'actor.restarted': ({ behavior, number, error }) =>
    `actor ${number} (${behavior}) is started again after ${error === undefined ? 'its end' : String(error)}`,
  'actor.failed': ({ behavior, number, error }) =>
    `actor ${number} (${behavior}) ended with ${textOf(error)}`,
  'entity.halted': ({ entity, error }) => `entity ${entity} stands still: ${withRemedy(error)}`,
  'entity.troubled': ({ entity, error }) => `entity ${entity}: ${withRemedy(error)}`,
  'step.failed': ({ entity, step, attempt, error }) =>
    `entity ${entity}: attempt ${attempt} of the step ${step} failed: ${withRemedy(error)}`,
  'store.failed': ({ store, error }) =>
    `entities wait for the ${store} store: ${withRemedy(error)}`,
  'store.recovered': ({ store }) => `the ${store} store answers again: its entities go on`,
  'store.rewound': ({ store }) =>
    `the ${store} store has lost commits, as after a restore or a fail-over: answered events may be missing, and work may run again`,
  'letter.dead': describeLetter,
  'timer.late': ({ lagMs }) => `this process was paused or busy for ${Math.round(lagMs)} ms`,
  'observer.failed': ({ observer, error }) => `${observer} threw: ${String(error)}`,
  warning: ({ message }) => message,
};

/** The event as one line for people. Keys and errors come from users, and must forge no line. */
export function describe<T extends ClusterEvent>(event: T): string {
  const text = TEXTS[event.type] as ((event: ClusterEvent) => string) | undefined;
  return (text?.(event) ?? event.type).replace(CONTROLS, escaped);
}

const CONTROLS = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;

function escaped(sign: string): string {
  return sign === '\n' ? '\\n' : `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

function answerThere(failure: string): string {
  if (failure === 'certificate') return 'the certificate is refused';
  return `it does not answer (${failure})`;
}

function describeLetter(event: DeadLetterEvent): string {
  const { target, from, reason, message, count, error } = event;
  if (message === null) return `${count} messages from ${from} to ${target} were lost with it`;
  // The text of a schema names the refused value, and logs must not show the content of messages.
  const cause = error === undefined || reason === 'invalid' ? '' : `: ${textOf(error)}`;
  return `a message (${preview(message)}) from ${from} to ${target} failed (${reason})${cause}`;
}

/** Lasting refusals, with a remedy where the detail of the event has none. */
export const ALARMING: ReadonlyMap<ConnectReason, string> = new Map([
  ['auth', ''],
  ['certificate', ''],
  ['plaintext', ''],
  ['cluster_name', ''],
  ['version', ''],
  ['name_conflict', '; a live node has this id: give this node another nodeName or port'],
]);

/** Lasting reasons at a seed. The address of a lost node may well lead to another program. */
const ALARMING_AT_SEED: ReadonlyMap<ConnectReason, string> = new Map([
  ['wrong_peer', '; correct or remove the name in the seed'],
  // A proxy without a node behind it closes each link, too.
  ['protocol', '; if this lasts, correct the port of the seed'],
]);

/** Warns of a lasting refusal by a peer, once per reason and start. `events$` has every refusal. */
export class Alarms {
  readonly #warn: (message: string, code: string) => void;
  readonly #reported = new Set<ConnectReason>();

  constructor(warn: (message: string, code: string) => void) {
    this.#warn = warn;
  }

  check(event: ClusterEvent): void {
    if (event.type !== 'peer.refused' || event.direction !== 'outbound') return;
    const { reason, seed } = event;
    const atSeed = seed === undefined ? undefined : ALARMING_AT_SEED.get(reason);
    const remedy = atSeed === undefined ? ALARMING.get(reason) : `${atSeed} ${seed}`;
    if (remedy === undefined || this.#reported.has(reason)) return;
    this.#reported.add(reason);
    this.#warn(`this node may stay alone: ${describe(event)}${remedy}`, 'CHARTMESH_REFUSED');
  }
}

/** Nobody catches these errors, so their hints are read in the log or not at all. */
export function withRemedy(error: unknown): string {
  const text = textOf(error);
  if (!ClusterError.is(error) || text.includes(error.hint)) return text;
  return `${text}. ${error.hint}`;
}
