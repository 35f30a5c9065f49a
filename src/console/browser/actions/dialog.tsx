/** The modal form in which a user confirms an action. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { fateSentence, isSetback } from '../../../support/fates.ts';
import type { Outcome } from '../../protocol/actions.ts';
import { useSession } from '../parts/session.ts';
import { messageOf } from '../parts/words.ts';

interface Props {
  title: string;
  /** The label of the button that performs the action. Without it, the dialog can only close. */
  action?: string | undefined;
  isDisabled?: boolean;
  isDestructive?: boolean;
  /**
   * If true, the dialog cannot be submitted again after a failure, because what it shows may be out
   * of date.
   */
  isSingleUse?: boolean;
  closeLabel?: string;
  /** While it is set, the button that closes the dialog, and the Escape key, call it instead. */
  stop?: (() => void) | undefined;
  /**
   * Performs the action. Resolves to a success message, which closes the dialog, or to null to keep
   * it open.
   */
  submit(fields: (name: string) => string): Promise<string | null>;
  children: ComponentChildren;
}

export function Dialog(props: Props) {
  const { title, action, isDisabled = false, isDestructive = false, closeLabel = 'Cancel' } = props;
  const { open, notify } = useSession();
  const dialog = useRef<HTMLDialogElement>(null);
  const [isBusy, setBusy] = useState(false);
  const [failure, setFailure] = useState('');
  const [isCarriedOut, setCarriedOut] = useState(false);
  const isSpent = isCarriedOut || (props.isSingleUse === true && failure !== '');
  useLayoutEffect(() => dialog.current?.showModal(), []);

  async function submit(form: HTMLFormElement) {
    const data = new FormData(form);
    setBusy(true);
    setFailure('');
    try {
      const report = await props.submit((name) => String(data.get(name) ?? ''));
      if (report === null) return;
      notify(report);
      dialog.current?.close();
    } catch (error) {
      setCarriedOut(error instanceof SetbackError);
      // The user may have closed the dialog while the request was under way.
      (dialog.current?.open ? setFailure : notify)(messageOf(error));
    } finally {
      setBusy(false);
    }
  }

  return (
    <dialog
      ref={dialog}
      aria-labelledby="dialog-title"
      onClose={() => open(null)}
      onCancel={(event) => {
        if (props.stop) event.preventDefault();
        props.stop?.();
      }}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (!isBusy && !isSpent) void submit(event.currentTarget);
        }}
      >
        <h2 id="dialog-title">{title}</h2>
        {props.children}
        {failure && (
          <p class="callout alarm" role="alert">
            {failure}
          </p>
        )}
        {isBusy && !props.stop && <p class="soft">Waiting for the outcome …</p>}
        <div class="buttons">
          <button
            type="button"
            class="button"
            onClick={props.stop ?? (() => dialog.current?.close())}
          >
            {isSpent ? 'Close' : closeLabel}
          </button>
          {action && !isSpent && (
            <button
              type="submit"
              class={`button ${isDestructive ? 'destructive' : 'primary'}`}
              disabled={isDisabled || isBusy}
            >
              {action}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

/**
 * Returns the message `report`, which says what the action has done, followed by what has become of
 * the entity.
 *
 * @throws Error for the dialog to show, if the action has changed nothing, or the entity has halted
 *   or failed again
 */
export function reported({ noEffect, remark, fate }: Outcome, report: string): string {
  if (noEffect !== undefined) throw new Error(noEffect);
  const after = remark ?? (fate && fateSentence(fate));
  const text = after === undefined ? report : `${report} ${after}`;
  if (isSetback(fate)) throw new SetbackError(text);
  return text;
}

/** The action has been carried out, so the dialog must not offer it again. */
class SetbackError extends Error {}

export function JsonField(props: { name: string; label: string; example: string }) {
  return (
    <label class="input">
      {props.label}
      <textarea name={props.name} rows={4} placeholder={props.example} spellcheck={false} />
    </label>
  );
}

export function Checkbox({ name, children }: { name: string; children: ComponentChildren }) {
  return (
    <label class="choice">
      <input type="checkbox" name={name} />
      <span>{children}</span>
    </label>
  );
}

interface ChoicesProps {
  name: string;
  legend: string;
  choices: readonly (readonly [value: string, label: string, explanation: string])[];
  /**
   * The value that is selected at first. If there is none, the form cannot be submitted until the
   * user has chosen.
   */
  preselected?: string | undefined;
}

export function Choices({ name, legend, choices, preselected }: ChoicesProps) {
  return (
    <fieldset class="choices">
      <legend>{legend}</legend>
      {choices.map(([value, label, explanation]) => (
        <label key={value} class="choice">
          <input
            type="radio"
            name={name}
            value={value}
            defaultChecked={value === preselected}
            required
          />
          <span>
            <b>{label}</b> <span class="soft">{explanation}</span>
          </span>
        </label>
      ))}
    </fieldset>
  );
}
