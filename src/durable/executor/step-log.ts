/**
 * The steps of the root machine since the last record, for the history and the feeds. They have no
 * numbers yet: an execution that is spoiled takes its steps with it.
 */
import type { EventObject, StateValue } from 'xstate';
import { NotStorableError } from '../../errors/durable.ts';
import { NotDurableError } from '../../errors/machines.ts';
import { preview } from '../../errors.ts';
import type { IsSecret } from '../../inventory/redaction.ts';
import { HISTORY } from '../../limits.ts';
import type { Clock } from '../../ports.ts';
import { writeContext } from '../record/step-entry.ts';
import type { RootState, StepWatch } from './logic/effects.ts';
import { hiddenFacts, openFacts } from './step-facts.ts';

/** Who gets the steps. */
export interface StepReaders {
  /** Null without a history. */
  readonly isSecret: IsSecret | null;
  readonly feeds: number;
}

export interface Step {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly by: string | null;
  readonly from: StateValue | null;
  readonly to: StateValue;
  /** The facts for the history and for feeds; null without such a reader. */
  readonly hidden: Uint8Array | null;
  readonly open: Uint8Array | null;
}

/** The steps of one write. */
export interface Steps {
  readonly list: readonly Step[];
  /** After the last step. Null without feeds. */
  readonly context: Uint8Array | null;
}

/** A step with its values still as the machine has them. */
export interface Draft extends Pick<Step, 'at' | 'by' | 'from' | 'to'> {
  readonly event: EventObject;
  readonly emitted: readonly unknown[];
}

export class StepLog implements StepWatch {
  readonly #readers: StepReaders;
  readonly #clock: Pick<Clock, 'wallNow'>;
  readonly #warn: (error: unknown) => void;
  #steps: Step[] = [];
  #bytes = 0;
  /** XState emits behind the transition, so the last step stays open until the next one. */
  #draft: Draft | null = null;
  #emitted: unknown[] = [];
  #hasEdges = false;
  /** The event from outside that is about to run. */
  #sent: { readonly event: EventObject; readonly by: string | null } | null = null;

  constructor(readers: StepReaders, clock: Pick<Clock, 'wallNow'>, warn: (error: unknown) => void) {
    this.#readers = readers;
    this.#clock = clock;
    this.#warn = warn;
  }

  /** Only the step of this very event is by that sender, and none that follows from it. */
  expect(event: EventObject, by: string | null): void {
    this.#sent = { event, by };
  }

  /** Names who has begun the entity. */
  begunBy(by: string | null): void {
    this.#close();
    const [first] = this.#steps;
    if (first?.from === null) this.#steps[0] = { ...first, by };
  }

  begin(): void {
    this.#close();
    this.#emitted = [];
    this.#hasEdges = false;
  }

  tookEdge(): void {
    this.#hasEdges = true;
  }

  emit(event: unknown): void {
    this.#emitted.push(event);
  }

  end(event: EventObject, before: RootState | null, after: RootState, isMachine: boolean): boolean {
    if (isMachine && after === before && !this.#hasEdges) return false;
    const by = this.#sent?.event === event ? this.#sent.by : null;
    const [from, to] = [before && stateOf(before), stateOf(after)];
    this.#sent = null;
    this.#draft = { at: this.#clock.wallNow(), by, from, to, event, emitted: this.#emitted };
    return true;
  }

  /** Whether the next write should take no further event. Each row of a feed has the context. */
  isFull(recordBytes: number): boolean {
    this.#close();
    return this.#bytesWith(recordBytes) >= HISTORY.fullBytes;
  }

  /** For the next record. @throws NotStorableError when no write has room for the steps */
  take(context: unknown): Steps | undefined {
    this.#close();
    const list = this.#steps;
    if (list.length === 0) return undefined;
    const written = this.#readers.feeds > 0 ? writeContext(context) : null;
    const bytes = this.#bytesWith(written?.length ?? 0);
    if (bytes > HISTORY.maxWriteBytes) {
      const size = `take ${bytes} bytes in history and feeds, and ${HISTORY.maxWriteBytes} fit`;
      throw new NotStorableError(`the ${list.length} steps of one write`, size);
    }
    this.#steps = [];
    this.#bytes = 0;
    return { list, context: written };
  }

  #bytesWith(contextBytes: number): number {
    return this.#bytes + this.#steps.length * this.#readers.feeds * contextBytes;
  }

  #close(): void {
    const draft = this.#draft;
    if (draft === null) return;
    this.#draft = null;
    // Beyond the limit `take` throws, and the values would only fill the memory.
    const readers = this.#bytes > HISTORY.maxWriteBytes ? NO_READERS : this.#readers;
    const step = stepOf(draft, readers, this.#warn);
    this.#steps.push(step);
    this.#bytes += (step.hidden?.length ?? 0) + readers.feeds * (step.open?.length ?? 0);
  }
}

const NO_READERS: StepReaders = { isSecret: null, feeds: 0 };

/** `warn` hears when a feed misses something: a program may depend on it. */
export function stepOf(
  { event, emitted, ...step }: Draft,
  { isSecret, feeds }: StepReaders,
  warn: (error: unknown) => void,
): Step {
  const open = feeds > 0 ? openFacts(event, emitted) : null;
  if (open?.omitted) {
    const what = `The feeds get the step for ${preview(event.type)} without ${open.omitted}`;
    warn(new NotDurableError(what, 'Let invocations return, and machines emit, plain data.'));
  }
  const hidden = isSecret && hiddenFacts(event, emitted, isSecret).bytes;
  return { ...step, hidden, open: open?.bytes ?? null };
}

/** Logic of `fromTransition` has no states, only a status. */
export function stateOf({ value, status }: RootState): StateValue {
  return (value as StateValue | undefined) ?? status;
}
