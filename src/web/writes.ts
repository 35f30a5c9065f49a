/** The requests that change an entity: an event, and a creation. */
import { hash } from 'node:crypto';
import type { EventObject } from 'xstate';
import {
  asyncValidatorOf,
  plainIssues,
  type StandardSchema,
} from '../actors/running/standard-schema.ts';
import * as CLIENT from '../client/limits.ts';
import { copyOf } from '../codec/copy.ts';
import type { Seen } from '../durable/live.ts';
import { keyFault } from '../durable/store/storable.ts';
import { EntityError } from '../errors/durable.ts';
import { textOf } from '../errors/short-text.ts';
import { InvalidWebOptionError } from '../errors/web.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { WEB } from '../limits/web.ts';
import { REVOCATION } from '../sharding/live/revocation.ts';
import type { Answers } from './answers.ts';
import type { Caller } from './caller.ts';
import { allowedWithoutRead, type Decision, decide, partsOf } from './decision.ts';
import { inTime } from './in-time.ts';
import type { Settings } from './options.ts';
import { isOverload, Refusal, type Report, reasonOf, refusalOf } from './refusal.ts';
import type { Views } from './views.ts';

export interface Write {
  readonly caller: Caller;
  readonly body: Readonly<Record<string, unknown>>;
  readonly kinds: ReadonlyMap<unknown, Views>;
  readonly settings: Settings;
  readonly report: Report;
  readonly answers: Answers;
}

/** Resolves with the JSON of an `Outcome`. @throws Refusal, EntityError, the error of a rule */
export async function ask(write: Write): Promise<string> {
  const { caller, body, settings } = write;
  const timeoutMs = settings.limits.askMs;
  const { type, ...data } = fieldsOf(body.event);
  const once = onceOf(caller, body.once);
  let abandoned = abandonedIn(write);
  if (typeof type !== 'string') throw new Refusal('bad_request');
  const { views, key } = targetOf(write);
  const { exposure } = views;
  const event = await eventOf(exposure.events.get(type), type, data, settings);
  const by = caller.id;
  const asked = { caller, key, event: { ...event, by } };
  const early = allowedWithoutRead(exposure, asked);
  const revoke = (each: string) =>
    exposure.live.ask(key, REVOCATION, { once: each, by, expect: false, timeoutMs });

  // A decision that was made on a cached state (`early`) is an extra attempt, so that an outdated
  // cache does not use up one of the `maxChecks` attempts.
  for (let checks = early ? 0 : 1; checks <= WEB.maxChecks; checks += 1) {
    let decision: Decision | undefined = checks === 0 ? early : undefined;
    if (!decision) {
      const before = await exposure.live.read(key).catch(undelivered(write.report));
      if (before && !views.fits(before)) break;
      decision = decide(exposure, asked, before);
    }
    // Send even a denied request, with `expect: false`. It cannot run, but if it is a retry, it
    // gets the stored answer. The original event may itself have removed the caller's permission.
    const expect = typeof decision === 'string' ? false : decision;
    // Only a caller who may send can store receipts, and only in something that exists.
    if (abandoned.length > 0 && expect && expect.life !== null) {
      await Promise.all(abandoned.map((each) => revoke(each).catch(ifUnavailable(write.report))));
      abandoned = [];
    }
    try {
      const { answer, seen } = await exposure.live.ask(key, event, { once, by, expect, timeoutMs });
      // This event has created the room or the entity.
      if (abandoned.length > 0 && expect) await Promise.allSettled(abandoned.map(revoke));
      const shown = () => exposure.answers.get(type)?.({ caller, answer });
      return outcomeOf(write, { views, key, seen }, shown);
    } catch (error) {
      const reason = reasonOf(error);
      const isOwn = error instanceof Refusal || reason === 'unavailable';
      // Any other failure, such as that of a halted entity, would reveal the entity to an
      // unauthorised caller.
      if (typeof decision === 'string' && !isOwn) throw new Refusal(decision);
      if (isUnanswered(error) && !exposure.answers.has(type)) views.failed(unanswered(type, error));
      if (isOverload(error)) views.failed(error);
      const isChanged = error instanceof EntityError && error.reason === 'unexpected';
      if (!isChanged) throw refusalOf(error, write.report, 'maybe');
      if (expect && checks === WEB.maxChecks) views.failed(restless(views, partsOf(expect)));
    }
  }
  throw new Refusal('unavailable');
}

function isUnanswered(error: unknown): error is EntityError {
  return error instanceof EntityError && error.reason === 'timeout' && error.delivered === 'yes';
}

/**
 * The error to log when a machine keeps an event's `replyTo` without replying. The client sees only
 * a timeout, and the page's later events wait behind this one meanwhile.
 */
function unanswered(type: string, { entity, cause }: EntityError): Error {
  const fault = `a page waits for ${entity} to answer ${preview(type)}, which \`answers\` lacks`;
  return new InvalidWebOptionError(cause ? `${fault}: ${textOf(cause)}` : fault);
}

function restless({ exposure }: Views, parts: string): Error {
  const fault = `${exposure.live.terms.one} of '${exposure.live.name}' changes faster than its rights are checked`;
  const remedy = 'keep what they need in fields of the context that seldom change';
  return new InvalidWebOptionError(`${fault}. \`read\` and \`send\` use ${parts}: ${remedy}`);
}

/** Resolves with the JSON of an `Outcome`. @throws Refusal, the error of a rule */
export async function create(write: Write): Promise<string> {
  const { caller, body, settings } = write;
  const timeoutMs = settings.limits.askMs;
  const once = body.once === undefined ? undefined : onceOf(caller, body.once);
  const { views, key } = targetOf(write);
  const { creation, live } = views.exposure;
  if (!creation) throw new Refusal('forbidden');
  const data = creation.schema ? await resultOf(creation.schema, body.data, settings) : undefined;
  if (!creation.allows({ caller, key, data: copyOf(data) })) throw new Refusal('forbidden');
  const input = creation.input({ caller, key, data });
  const seen = await live.create(key, input, { once, by: caller.id, timeoutMs }).catch((error) => {
    if (isOverload(error)) views.failed(error);
    throw refusalOf(error, write.report, 'maybe');
  });
  return outcomeOf(write, { views, key, seen }, () => undefined);
}

export function isKey(key: unknown): key is string {
  return keyFault(key) === null;
}

function onceOf({ id }: Caller, once: unknown): string {
  if (!isKey(once) || once.length > WEB.maxOnceLength) throw new Refusal('bad_request');
  // Include the caller in the idempotency key, or one user could get another's answer, or block the
  // other's event. Only a hash of the id is used, because the id may identify a person, and the key
  // stays stored after `forget`.
  return `web:${hash('sha256', id, 'base64url')}:${once}`;
}

/** The keys of this page's earlier events that may still be on their way. */
function abandonedIn({ caller, body: { abandoned = [] } }: Write): readonly string[] {
  if (!Array.isArray(abandoned)) throw new Refusal('bad_request');
  return abandoned.slice(-CLIENT.maxAbandoned).map((once) => onceOf(caller, once));
}

/**
 * Makes the page retry a revocation that may not have arrived. Other errors need no handling:
 * `once_conflict` means that the abandoned event has run, and the new event meets all others too.
 */
function ifUnavailable(report: Report): (error: unknown) => void {
  return (error) => reasonOf(error) === 'unavailable' && undelivered(report)(error);
}

function targetOf({ caller, body, kinds }: Write): { views: Views; key: string } {
  const { kind, key, as = caller.id } = body;
  if (!isKey(key) || typeof kind !== 'string') throw new Refusal('bad_request');
  // Another user has logged in since the page queued this request.
  if (as !== caller.id) throw new Refusal('other_caller');
  const views = kinds.get(kind);
  if (!views) throw new Refusal('missing');
  return { views, key };
}

/**
 * Returns an error handler for failures that occur before the event is sent. It throws a `Refusal`
 * with `delivered: 'no'`.
 */
function undelivered(report: Report): (error: unknown) => never {
  return (error) => {
    const { reason, ...more } = refusalOf(error, report).failure;
    throw new Refusal(reason, { ...more, delivered: 'no' });
  };
}

function outcomeOf(
  { caller, body, report, answers }: Write,
  { views, key, seen }: { views: Views; key: string; seen: Seen | null },
  answer: () => unknown,
): string {
  try {
    return answers.outcomeOf(body, { caller: caller.id, answer: answer() }, (encode) =>
      views.stateFor(caller, key, seen, [], encode),
    );
  } catch (error) {
    throw refusalOf(error, report, 'yes');
  }
}

/**
 * Builds the event from a client's data. Only a type that `events` lists is accepted, and the event
 * gets the output of its schema. A client cannot set `by` or `replyTo`.
 */
async function eventOf(
  schema: StandardSchema | null | undefined,
  type: string,
  data: object,
  settings: Settings,
): Promise<EventObject> {
  if (schema === undefined) {
    throw new Refusal('invalid', { issues: [{ message: 'Unknown event', path: ['type'] }] });
  }
  const {
    by = '',
    replyTo,
    ...fields
  } = fieldsOf(schema && (await resultOf(schema, data, settings)));
  // Refuse an application's own use of `by`, as in `{ type: 'inc', by: 5 }`. The machine would
  // silently get the caller's id in its place.
  if (typeof by !== 'string') throw reserved('by', 'the caller');
  // Likewise refuse an application's own `replyTo`, such as the id of the comment that a comment
  // answers. It would be silently lost.
  if (replyTo !== undefined) throw reserved('replyTo', 'the reply');
  return { ...fields, type };
}

function reserved(field: string, purpose: string): Refusal {
  const message = `The field \`${field}\` is kept for ${purpose}: give this value another name`;
  return new Refusal('invalid', { issues: [{ message, path: [field] }] });
}

async function resultOf(
  schema: StandardSchema,
  data: unknown,
  settings: Settings,
): Promise<unknown> {
  const result = await inTime(asyncValidatorOf(schema)(data), 'A schema', settings);
  if (result.issues === undefined) return result.value;
  throw new Refusal('invalid', { issues: plainIssues(result.issues, WEB.maxIssues) });
}
