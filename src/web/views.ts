/** Turns stored states into what one caller may see of them. */

import type { AnyMachineSnapshot, EventObject, StateValue } from 'xstate';
import type { Visible } from '../client/protocol.ts';
import { copyOf } from '../codec/copy.ts';
import type { Seen } from '../durable/live.ts';
import { defers } from '../durable/machine/defer.ts';
import { type LiveReport, withLiveReports } from '../durable/machine/live-reports.ts';
import { withSteps } from '../durable/machine/no-attempt.ts';
import { textOf as textOfError } from '../errors/short-text.ts';
import { ClusterError, preview } from '../errors.ts';
import { WEB } from '../limits/web.ts';
import { runWithoutContext } from '../system/no-context.ts';
import { warnProcess } from '../system/output.ts';
import { Audience } from './audience.ts';
import type { Caller } from './caller.ts';
import type { Exposure } from './expose.ts';
import { ownContext, quickContext } from './own-context.ts';
import { isForLog, isOverload, type Report } from './refusal.ts';
import { jsonOf, serialized, type Tree } from './views/json-tree.ts';
import { CombinedContext, type SharedFields, sharedFieldsOf } from './views/shared-fields.ts';

/**
 * An entity's state as one caller may see it, already serialized. It is serialized only once,
 * because that cost recurs for each watcher at each transition.
 */
export interface Shown {
  /**
   * The state without its revision and progress. It is JSON, or a tree for a page that accepts
   * patches.
   */
  readonly looks: string | Tree;
  /**
   * The progress reports, as JSON. They are kept separately, so that a new report can be sent
   * without the unchanged view.
   */
  readonly progress?: string | undefined;
  readonly revision?: number;
}

/** An update in which only the revision and the progress may differ from the previous `Shown`. */
export interface Reported extends Omit<Shown, 'looks'> {
  readonly looks?: undefined;
}

export type Encode = (view: object) => Shown['looks'];

type Reports = readonly LiveReport[];

type CallerEvent = { readonly type: string; readonly by: string };

export const MISSING: Shown = { looks: '{"status":"missing"}' };
export const UNAVAILABLE: Shown = { looks: '{"status":"unavailable"}' };

/**
 * Returns the JSON of an object with these `fields`, which must not be empty, and an additional
 * field `state`.
 */
export function jsonWith(fields: object, { looks, revision, progress }: Shown | Reported): string {
  const parts = [
    revision !== undefined && `"revision":${revision}`,
    looks && textOf(looks).slice(1, -1),
    progress && `"progress":${progress}`,
  ];
  return `${jsonOf(fields).slice(0, -1)},"state":{${parts.filter(Boolean).join(',')}}}`;
}

export function textOf(looks: Shown['looks']): string {
  return typeof looks === 'string' ? looks : serialized(looks);
}

/**
 * An entity has another machine version than this process. That need not be a mistake: it happens
 * for a while in each deploy that changes `version`.
 */
class OtherVersionError extends ClusterError {
  readonly code = 'OTHER_VERSION';
  readonly hint =
    'If no deploy is under way, use the same kind definition in this process as on the nodes.';

  constructor({ name, terms, version: own }: Exposure['live'], version: Seen['version']) {
    const subject = terms.one.replace(/^a/, 'A');
    const fact = `${subject} of '${name}' has version ${preview(version)}, and the rules here are for ${preview(own)}`;
    super(`${fact}, so it is unavailable here. That is expected while a deploy lasts`);
  }
}

class UnknownStateError extends ClusterError {
  readonly code = 'UNKNOWN_STATE';
  readonly hint =
    'Finish the deploy. To keep browsers from going stale, deploy a new state before the transitions to it.';

  constructor({ name, terms }: Exposure['live'], cause: unknown) {
    const subject = terms.one.replace(/^a/, 'A');
    super(`${subject} of '${name}' is unavailable in this process: ${textOfError(cause)}`);
  }
}

/** The parts of a state's view that are the same for all callers. */
interface Delivery {
  readonly seen: Seen;
  /** Null without the rule `shared`. */
  readonly shared: SharedFields | null;
  readonly tags: readonly string[];
  readonly delays: Readonly<Record<string, number>>;
  /** Whether the machine takes each type of event, if its guards did not read `event.by`. */
  readonly takes: Map<string, boolean>;
}

export class Views {
  readonly exposure: Exposure;
  readonly audience: Audience;
  readonly #report: Report;
  /**
   * The snapshots on which guards are evaluated for `can`. There is one for each state and event
   * type, however many callers watch the state.
   */
  readonly #snapshots = new WeakMap<Seen, Map<string | undefined, AnyMachineSnapshot>>();
  /**
   * When an error was last logged. Overloads are rate-limited separately, so that they cannot
   * suppress other errors.
   */
  readonly #reportedAt = { overload: Number.NEGATIVE_INFINITY, other: Number.NEGATIVE_INFINITY };
  #isExplaining = false;
  #hasWarnedOfField = false;
  #delivery: Delivery | undefined;

  constructor(exposure: Exposure, report: Report) {
    this.exposure = exposure;
    this.#report = report;
    this.audience = new Audience(exposure, (error) => this.failed(error));
  }

  /**
   * Returns what the caller may see of a state. An entity that the caller may not read is
   * `missing`, like one that does not exist. Never throws.
   */
  stateFor(
    caller: Caller,
    key: string,
    seen: Seen | null,
    reports: Reports = [],
    encode: Encode = jsonOf,
  ): Shown {
    if (seen === null) return MISSING;
    if (!this.fits(seen)) return UNAVAILABLE;
    try {
      const visible = this.#visible(caller, key, seen);
      // The view is encoded within this `try`, so that one that JSON cannot represent makes only
      // this entity unavailable, and not its whole stream.
      if (!visible) return MISSING;
      const progress = this.#progress(caller, seen, reports);
      return { looks: encode(visible), revision: seen.revision, progress };
    } catch (error) {
      return this.failed(error);
    }
  }

  /**
   * For a caller that has this state already, and lacks only its live reports. It runs `read` and
   * `progress`, but neither `view` nor the rules and guards behind `can`. Never throws.
   */
  reportsFor(caller: Caller, key: string, seen: Seen | null, reports: Reports): Shown | Reported {
    try {
      if (seen === null || !this.#mayRead(caller, key, seen)) return MISSING;
      return { revision: seen.revision, progress: this.#progress(caller, seen, reports) };
    } catch (error) {
      return this.failed(error);
    }
  }

  /**
   * Whether the state has the machine version for which this process has its rules. Rules that were
   * written for one version could allow too much on the context of another.
   */
  fits({ version }: Seen): boolean {
    const { live } = this.exposure;
    if (version === live.version) return true;
    this.failed(new OtherVersionError(live, version));
    return false;
  }

  /**
   * Logs the error of an entity that could not be read or shown, at a limited rate, and returns the
   * state `unavailable`.
   */
  failed(error: unknown): Shown {
    const now = this.exposure.live.clock.now();
    const type = isOverload(error) ? 'overload' : 'other';
    if ((type === 'overload' || isForLog(error)) && now - this.#reportedAt[type] >= WEB.reportMs) {
      this.#reportedAt[type] = now;
      this.#report(error);
    }
    return UNAVAILABLE;
  }

  /**
   * Finds out for the log why a watch has delivered no state. The watch itself reports no cause, so
   * this reads the key, with at most one such read at a time.
   */
  async explain(key: string): Promise<void> {
    if (this.#isExplaining) return;
    this.#isExplaining = true;
    await this.exposure.live.read(key).catch((error) => this.failed(error));
    this.#isExplaining = false;
  }

  #mayRead(caller: Caller, key: string, { state: { value, context } }: Seen): boolean {
    return this.exposure.mayRead({ caller, key, value, context: quickContext(context) });
  }

  #visible(caller: Caller, key: string, seen: Seen): Omit<Visible, 'revision'> | undefined {
    const { maySend, view, events } = this.exposure;
    const { status, context, halted } = seen.state;
    const value = seen.state.value as StateValue;
    if (!this.#mayRead(caller, key, seen)) return undefined;
    const delivery = this.#deliveryOf(seen);
    // The rule `send` gets the caller itself, so its result is never shared.
    const isAllowed = (event: EventObject) =>
      maySend({ caller, key, value, context: quickContext(context), event });
    const isPossible = (type: string) => {
      const known = { type, by: caller.id };
      const hasData = events.get(type) !== null;
      try {
        return mayHold(known, hasData, isAllowed) && this.#takes(delivery, known, hasData);
      } catch (error) {
        // Log the error here. The event is left out of `can`, so the page will not send it, and no
        // request would reveal the error.
        this.failed(error);
        return false;
      }
    };
    const own = view({ caller, key, value, context: ownContext(context) });
    const isActive = status === 'active';
    return {
      status: isActive ? 'active' : 'done',
      life: seen.life,
      value,
      context: delivery.shared ? new CombinedContext(delivery.shared, own) : own,
      tags: delivery.tags,
      can: isActive && halted === undefined ? [...events.keys()].filter(isPossible) : [],
      delays: delivery.delays,
    };
  }

  /**
   * The viewers who get a state in one synchronous run share a delivery. It is not kept longer,
   * because a guard may read the time, and a later viewer of the same state needs a new result.
   */
  #deliveryOf(seen: Seen): Delivery {
    if (this.#delivery?.seen === seen) return this.#delivery;
    const { events, delays, shared } = this.exposure;
    // All snapshots of a state have the same tags, so this takes one that `can` needs anyway.
    const [firstType] = events.keys();
    const { tags } = this.#snapshotOf(seen, firstType);
    const shownDelays = seen.delays.filter(({ name }) => delays.has(name));
    if (!this.#delivery) {
      void Promise.resolve().then(() => {
        this.#delivery = undefined;
      });
    }
    this.#delivery = {
      seen,
      shared: shared.length > 0 ? this.#sharedOf(seen.state.context) : null,
      tags: [...tags],
      // Of two delays with one name, the later entry stays: the one that ends first.
      delays: Object.fromEntries(
        shownDelays.sort((a, b) => b.due - a.due).map(({ name, due }) => [name, due]),
      ),
      takes: new Map(),
    };
    return this.#delivery;
  }

  /** A missing field may be misspelt. It is only a warning, since a machine may add it later. */
  #sharedOf(context: unknown): SharedFields {
    const { shared, live } = this.exposure;
    const fields = sharedFieldsOf(context, shared);
    const missing = shared.find((name) => !Object.hasOwn(fields, name));
    if (missing === undefined || this.#hasWarnedOfField) return fields;
    this.#hasWarnedOfField = true;
    warnProcess(
      `The rule \`shared\` of ${preview(live.name)} lists ${preview(missing)}, but the context has no such field, so pages do not get it. List only top-level fields, and give each an initial value. During a deploy that adds the field, this warning is harmless.`,
      'CHARTMESH_WEB_MISSING_FIELD',
    );
    return fields;
  }

  /**
   * Whether the machine may take this caller's event. Throws if a guard does. Other callers get the
   * same result, so the guards run without the context of this request, as for a real event.
   */
  #takes(delivery: Delivery, known: CallerEvent, hasData: boolean): boolean {
    return (
      delivery.takes.get(known.type) ??
      runWithoutContext(() => this.#runGuards(delivery, known, hasData))
    );
  }

  #runGuards({ seen, takes }: Delivery, known: CallerEvent, hasData: boolean): boolean {
    const { type, by } = known;
    const forGuards = hasData ? known : { ...this.exposure.live.withDefaults(type), by };
    const snapshot = this.#snapshotOf(seen, type);
    // A web request cannot wait, so the entity refuses an event that its state defers.
    const isTaken = (event: EventObject) => snapshot.can(event) && !defers(snapshot, event);
    let dependsOnCaller = false;
    const result = mayHold(forGuards, hasData, isTaken, (name) => {
      dependsOnCaller ||= name === 'by' || name === undefined;
    });
    if (!dependsOnCaller) takes.set(type, result);
    return result;
  }

  #progress(caller: Caller, { state }: Seen, reports: Reports): string | undefined {
    const steps = withLiveReports(state.steps ?? [], reports);
    const shown = [...this.exposure.progress].flatMap(([name, rule]) => {
      const all = steps
        .filter((step) => step.name === name && step.progress !== undefined)
        .map(({ id, progress }) => ({ id, progress: copyOf(progress) }));
      const value = all[0] && rule({ caller, progress: all[0].progress, all });
      return value === undefined ? [] : [[name, value]];
    });
    return shown.length > 0 ? jsonOf(Object.fromEntries(shown)) : undefined;
  }

  #snapshotOf(seen: Seen, type: string | undefined): AnyMachineSnapshot {
    const byType = this.#snapshots.get(seen) ?? new Map<string | undefined, AnyMachineSnapshot>();
    const { context, steps = [] } = seen.state;
    const value = seen.state.value as StateValue;
    const snapshot =
      byType.get(type) ?? withSteps(this.#resolve(value, ownContext(context)), steps);
    this.#snapshots.set(seen, byType.set(type, snapshot));
    return snapshot;
  }

  #resolve(value: StateValue, context: unknown): AnyMachineSnapshot {
    try {
      return this.exposure.machine.resolveState({ value, context });
    } catch (cause) {
      throw new UnknownStateError(this.exposure.live, cause);
    }
  }
}

/**
 * Whether a rule or guard (`test`) may pass for a future event, of which only the fields in `known`
 * are known. If the test reads the event's data or its `replyTo`, the result cannot be known, and
 * counts as true. `onRead` gets the name of each field that the test reads, or undefined if it
 * lists the fields.
 */
function mayHold(
  known: EventObject,
  hasData: boolean,
  test: (event: EventObject) => boolean,
  onRead?: (name: string | symbol | undefined) => void,
): boolean {
  let needsData = false;
  const note = (name?: string | symbol) => {
    onRead?.(name);
    needsData ||= name === 'replyTo';
    needsData ||= hasData && (name === undefined || (typeof name === 'string' && !(name in known)));
    return known;
  };
  const event = new Proxy(known, {
    get: (_, name) => Reflect.get(note(name), name),
    has: (_, name) => name in note(name),
    getOwnPropertyDescriptor: (_, name) => Reflect.getOwnPropertyDescriptor(note(name), name),
    ownKeys: () => Reflect.ownKeys(note()),
  });
  try {
    return test(event) || needsData;
  } catch (error) {
    if (needsData) return true;
    throw error;
  }
}
