/** Rows, views and causes as they leave a node: without secrets in errors and reports. */
import type { InstanceRow } from './instances.ts';
import { redactedSender, redactedText } from './redacted-text.ts';
import { shown, withoutQuoted } from './redaction.ts';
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

/** Hides the entity's own secrets, which only a reader of its record knows, in its errors. */
export function unquotedView<TView extends InstanceView>(view: TView, secrets: readonly string[]) {
  const hide = (text: string | null) => text && withoutQuoted(text, secrets);
  const invocations = view.invocations.map((invocation) => {
    const work = invocation.work?.map((each) => ({ ...each, lastError: hide(each.lastError) }));
    return work ? { ...invocation, work } : invocation;
  });
  const notes = view.notes?.map((note) =>
    note.error ? { ...note, error: withoutQuoted(note.error, secrets) } : note,
  );
  return { ...view, halted: hide(view.halted), invocations, ...(notes && { notes }) };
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
    ...backoff,
  };
}
