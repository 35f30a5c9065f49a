/**
 * Removes secrets from the errors and progress reports in rows, views and causes, before a node
 * sends them.
 */

import { redactedSender, redactedText } from '../redaction/redacted-text.ts';
import { shown, withoutQuoted } from '../redaction/redaction.ts';
import type { InstanceRow } from './instances.ts';
import type { JobTrace } from './job-trace.ts';
import type { StoredTrouble } from './stored.ts';
import type { InstanceView } from './view.ts';

type IsSecret = (name: string) => boolean;

export function redactedRow<TRow extends InstanceRow>(row: TRow, isSecret: IsSecret): TRow {
  return row.halted ? { ...row, halted: redactedText(row.halted, isSecret) } : row;
}

export function redactedTrouble(trouble: StoredTrouble, isSecret: IsSecret): StoredTrouble {
  const causes = trouble.causes.map((each) => ({
    ...each,
    text: redactedText(each.text, isSecret),
  }));
  return { ...trouble, causes };
}

/**
 * Hides the entity's own secret values where its errors quote them. The caller takes `secrets` from
 * the entity's record.
 */
export function unquotedView<TView extends InstanceView>(view: TView, secrets: readonly string[]) {
  const hide = (text: string | null) => text && withoutQuoted(text, secrets);
  const invocations = view.invocations.map((invocation) => {
    const work = invocation.work?.map((each) => ({ ...each, lastError: hide(each.lastError) }));
    return work ? { ...invocation, work } : invocation;
  });
  const notes = view.notes?.map((note) =>
    note.error ? { ...note, error: withoutQuoted(note.error, secrets) } : note,
  );
  const trace = view.trace && unquotedTrace(view.trace, secrets);
  const optional = { ...(notes && { notes }), ...(trace && { trace }) };
  return { ...view, halted: hide(view.halted), invocations, ...optional };
}

/** The option `key` of a step may build its idempotency key from a secret, such as an address. */
function unquotedTrace(trace: JobTrace, secrets: readonly string[]): JobTrace {
  const steps = trace.steps.map((step) => ({
    ...step,
    key: withoutQuoted(step.key, spellingsIn(step.key, secrets)),
  }));
  return withErrors({ ...trace, steps }, (text) => withoutQuoted(text, secrets));
}

/** The secrets, and each spelling of them in `key` that differs only in its letter case. */
function spellingsIn(key: string, secrets: readonly string[]): readonly string[] {
  const folded = foldCase(key);
  const found = new Set(secrets);
  for (const secret of secrets) {
    if (secret === '' || secret.length > key.length) continue;
    // A conversion may change the length, as from `ß` to `SS`, which `foldCase` never does.
    for (const form of new Set(
      [secret, secret.toLowerCase(), secret.toUpperCase()].map(foldCase),
    )) {
      for (let at = folded.indexOf(form); at >= 0; at = folded.indexOf(form, at + 1))
        found.add(key.slice(at, at + form.length));
    }
  }
  return [...found];
}

/** Converts a string to lower case, and keeps each character at its index. */
function foldCase(text: string): string {
  // The dotted I is the only letter whose lower case is longer. Sigma has a form for a word's end.
  return text.replaceAll('İ', 'i').toLowerCase().replaceAll('ς', 'σ');
}

/** A trace is stored without secrets, but `secretNames` may have grown since. */
function redactedTrace({ cancel, ...trace }: JobTrace, isSecret: IsSecret): JobTrace {
  const by = cancel?.by ? redactedSender(cancel.by, isSecret) : null;
  const hide = (text: string) => redactedText(text, isSecret);
  return withErrors({ ...trace, cancel: cancel && { ...cancel, by } }, hide);
}

function withErrors(trace: JobTrace, hide: (text: string) => string): JobTrace {
  return { ...trace, steps: trace.steps.map((step) => ({ ...step, error: hide(step.error) })) };
}

export function redactedView(view: InstanceView, isSecret: IsSecret): InstanceView {
  const invocations = view.invocations.map((invocation) => {
    const work = invocation.work?.map((each) => {
      const lastError = each.lastError && redactedText(each.lastError, isSecret);
      const progress = shown(each.progress, isSecret);
      return { ...each, lastError, ...(progress !== undefined && { progress }) };
    });
    return work ? { ...invocation, work } : invocation;
  });
  const history = view.history && {
    ...view.history,
    steps: view.history.steps.map((step) => ({
      ...step,
      by: step.by && redactedSender(step.by, isSecret),
    })),
  };
  const notes = view.notes?.map((note) =>
    note.by ? { ...note, by: redactedSender(note.by, isSecret) } : note,
  );
  const { holder } = view;
  const backoff = holder?.type === 'backoff' &&
    holder.error && { holder: { ...holder, error: redactedText(holder.error, isSecret) } };
  return {
    ...redactedRow(view, isSecret),
    invocations,
    ...(history && { history }),
    ...(notes && { notes }),
    ...(view.trace && { trace: redactedTrace(view.trace, isSecret) }),
    ...backoff,
  };
}
