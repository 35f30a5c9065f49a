/**
 * What an XState inspector gets of an entity: copies without secrets. An inspector sends what it
 * gets to another process, and must not reach the actors, which run only through their queue.
 */
import type { ActorRefLike, AnyActorRef, AnyEventObject, InspectionEvent } from 'xstate';
import { ActorRefBase } from '../../actors/association/actor-ref-base.ts';
import type { Inspect } from '../../actors/running/launch.ts';
import { fieldsOf, isPlain } from '../../fields.ts';
import { HIDDEN, type IsSecret, shown } from '../../inventory/redaction.ts';
import { logicOf, parentOf, setParent } from '../../xstate/actors.ts';
import { edgesIn } from '../../xstate/inspection.ts';

/** The fields of a chart's definition that may hold data. */
const DATA_FIELDS = ['context', 'input', 'output', 'params', 'event'];
/** The fields whose keys are the user's names, so that a state may be called `input`. */
const NAMED_FIELDS = ['states', 'on', 'after'];
/** XState's and the executor's own events that have an error in the field `data`. */
const FAILURE = /^xstate\..*\.(reject|failed|error)$/;

export function redactingInspector(inspect: Inspect, isSecret: IsSecret): Inspect {
  const redactor = new Redactor(isSecret);
  return (event) => inspect(redactor.inspectionEvent(event));
}

class Redactor {
  readonly #isSecret: IsSecret;
  readonly #actors = new WeakMap<ActorRefLike, ActorRefLike>();

  constructor(isSecret: IsSecret) {
    this.#isSecret = isSecret;
  }

  /** Copies only known fields, since a later XState may add others with data. */
  inspectionEvent(told: InspectionEvent): InspectionEvent {
    const { type, rootId, actorRef } = told;
    const copy = {
      type,
      rootId,
      actorRef: this.#actor(actorRef),
      ...('sourceRef' in told && { sourceRef: told.sourceRef && this.#actor(told.sourceRef) }),
      ...('event' in told && { event: this.#event(told.event) }),
      ...('snapshot' in told && { snapshot: this.#snapshot(told.snapshot) }),
      ...('action' in told && {
        action: { type: told.action.type, params: this.#value(told.action.params) },
      }),
      ...(type === '@xstate.microstep' && {
        _transitions: edgesIn(told).map(({ eventType, reenter, source, target }) => ({
          eventType,
          reenter,
          source: { id: source.id },
          target: target?.map(({ id }) => ({ id })),
        })),
      }),
    };
    return copy as InspectionEvent;
  }

  #actor(actor: ActorRefLike): ActorRefLike {
    if (actor instanceof ActorRefBase) return actor;
    const known = this.#actors.get(actor);
    if (known) return known;
    const real = actor as AnyActorRef;
    const definition = () => this.#definition(logicOf(real)?.config);
    // XState announces an actor before it has its snapshot, and the executor may then rename it.
    const copy = {
      sessionId: real.sessionId,
      get id() {
        return real.id;
      },
      get logic() {
        return { config: definition() };
      },
      getSnapshot: () => this.#snapshot(real.getSnapshot()),
      send: () => {
        throw new TypeError('an inspector cannot send to an entity: use its reference');
      },
    };
    this.#actors.set(actor, copy);
    const parent = parentOf(actor);
    if (parent) setParent(copy, this.#actor(parent));
    return copy;
  }

  /** The names of states stay, also those that look like the names of secrets. */
  #snapshot(snapshot: unknown): unknown {
    if (snapshot === undefined) return undefined;
    const { status, value, tags, context, input, output, error, step } = fieldsOf(snapshot);
    return {
      status,
      ...(value !== undefined && { value: structuredClone(value) }),
      ...(tags instanceof Set && { tags: [...tags] }),
      ...fieldsOf(this.#value({ context, input, output, error, step })),
    };
  }

  #event(event: AnyEventObject): unknown {
    // A machine may send an answer that is no event.
    if (!isPlain(event)) return this.#value(event);
    const copy = { ...fieldsOf(this.#value(event)), type: event.type };
    if (typeof event.type !== 'string' || !event.type.startsWith('xstate.')) return copy;
    return {
      ...copy,
      ...('snapshot' in event && { snapshot: this.#snapshot(event.snapshot) }),
      ...(FAILURE.test(event.type) && { data: fieldsOf(this.#value({ error: event.data })).error }),
    };
  }

  #definition(part: unknown, hasNames = false): unknown {
    if (Array.isArray(part)) return part.map((each) => this.#definition(each));
    if (!isPlain(part)) return part;
    const fields = Object.entries(part).map(([name, field]) => {
      if (hasNames) return [name, this.#definition(field)];
      const isData = DATA_FIELDS.includes(name) && typeof field !== 'function';
      if (isData || name === 'meta') return [name, this.#value(field)];
      return [name, this.#definition(field, NAMED_FIELDS.includes(name))];
    });
    return Object.fromEntries(fields);
  }

  /** This runs within a transition, which a getter that throws must not fail. */
  #value(value: unknown): unknown {
    try {
      return shown(value, this.#isSecret);
    } catch {
      return HIDDEN;
    }
  }
}
