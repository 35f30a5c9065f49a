/** Lets a sequence read the newest progress report of its step, which may not be stored yet. */
import type { AnyActorRef } from 'xstate';
import { fieldsOf } from '../../fields.ts';

/** A registered symbol, because the user's machine may import a second copy of this package. */
const READ_REPORT = Symbol.for('chartmesh.readReport');

/** `read` is called only if the step is aborted, so that other reports need not be decoded. */
export function setLastReport(step: object, read: () => unknown): void {
  Reflect.set(step, READ_REPORT, read);
}

/** Returns undefined if the actor is not a step, or has reported nothing. */
export function lastReportOf(step: AnyActorRef): unknown {
  const read: (() => unknown) | undefined = Reflect.get(step, READ_REPORT);
  return read ? read() : fieldsOf(step.getSnapshot().step).progress;
}
