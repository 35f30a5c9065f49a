import type { ComponentChildren } from 'preact';
import type { ConsoleRight } from '../../protocol/views.ts';
import { useSession } from '../parts/session.ts';

interface Props {
  right: ConsoleRight;
  dialog: ComponentChildren;
  look?: string;
  children: ComponentChildren;
}

/** Opens the dialog of an action. A user without its right sees no button. */
export function ActionButton({ right, dialog, look = '', children }: Props) {
  const { may, open } = useSession();
  if (!may(right)) return null;
  return (
    <button type="button" class={`button ${look}`} onClick={() => open(dialog)}>
      {children}
    </button>
  );
}
