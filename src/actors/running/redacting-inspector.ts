/**
 * Gives an XState inspector copies of an entity's events and actors. Secrets are redacted in them,
 * because inspectors send what they get to another process. With copies, an inspector also cannot
 * send events to the real actors, which would bypass the entity's queue.
 */
import type { ActorRefLike, AnyActorRef, AnyEventObject, InspectionEvent } from 'xstate';
import { fieldsOf, isPlain } from '../../fields.ts';
import { HIDDEN, type IsSecret, shown } from '../../redaction/redaction.ts';
import { logicOf, parentOf, setParent } from '../../xstate/actors.ts';
import { edgesIn } from '../../xstate/inspection.ts';
import { ActorRefBase } from '../association/actor-ref-base.ts';
import type { Inspect } from './launch.ts';
import { RecentSecrets } from './recent-secrets.ts';

/** The fields of a machine's config that may hold application data, and so are redacted. */
const DATA_FIELDS = ['context', 'input', 'output', 'params', 'event'];
/**
 * The fields of a machine's config whose keys are user-defined names of states, events or delays.
 * Those keys never trigger redaction, so a state named `input` is not mistaken for data.
 */
const NAMED_FIELDS = ['states', 'on', 'after'];
/** Matches the types of the internal events that carry an error in their field `data`. */
const FAILURE = /^xstate\..*\.(reject|failed|error)$/;

export function redactingInspector(inspect: Inspect, isSecret: IsSecret): Inspect {
  const redactors = new WeakMap<ActorRefLike, Redactor>();
  return (event) => {
    // The target of an event may be a reference to an actor outside the entity.
    const source =
      'sourceRef' in event && event.actorRef instanceof ActorRefBase && event.sourceRef;
    const root = rootOf(source || event.actorRef);
    const redactor = redactors.getOrInsertComputed(root, () => new Redactor(root, isSecret));
    inspect(redactor.inspectionEvent(event));
  };
}

function rootOf(actor: ActorRefLike): ActorRefLike {
  const parent = parentOf(actor);
  return parent ? rootOf(parent) : actor;
}

/** Makes the copies for one entity. */
class Redactor {
  readonly #isSecret: IsSecret;
  readonly #actors = new WeakMap<ActorRefLike, ActorRefLike>();
  readonly #secrets: RecentSecrets;

  constructor(root: ActorRefLike, isSecret: IsSecret) {
    this.#secrets = new RecentSecrets(root, isSecret);
    this.#isSecret = isSecret;
  }

  /**
   * Copies an inspection event. Only known fields are copied, since a later XState may add fields
   * that hold secrets.
   */
  inspectionEvent(original: InspectionEvent): InspectionEvent {
    const { type, rootId, actorRef } = original;
    this.#secrets.note(original);
    const copy = {
      type,
      rootId,
      actorRef: this.#actor(actorRef),
      ...('sourceRef' in original && {
        sourceRef: original.sourceRef && this.#actor(original.sourceRef),
      }),
      ...('event' in original && { event: this.#event(original.event) }),
      ...('snapshot' in original && { snapshot: this.#snapshot(original.snapshot) }),
      ...('action' in original && {
        action: { type: original.action.type, params: this.#value(original.action.params) },
      }),
      ...(type === '@xstate.microstep' && {
        _transitions: edgesIn(original).map(({ eventType, reenter, source, target }) => ({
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
    // Read the id and the snapshot lazily. XState reports a new actor before that actor has a
    // snapshot, and chartmesh may give the actor another id afterwards.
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

  /**
   * Copies a snapshot with its data redacted. State names are kept, even if they look like the
   * names of secrets.
   */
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
    // Despite its type, `event` may be any value, because a machine may send any value as a reply.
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

  /**
   * Returns a redacted copy of a value. This runs inside a transition, so an error from a getter of
   * the value is caught, or it would fail the machine.
   */
  #value(value: unknown): unknown {
    try {
      return shown(value, this.#isSecret, this.#secrets.find);
    } catch {
      return HIDDEN;
    }
  }
}
