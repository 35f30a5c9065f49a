import { type ComponentChildren, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { ConsoleRight } from '../../protocol/views.ts';

/** What every view needs from the application around it. */
export interface Session {
  may(right: ConsoleRight): boolean;
  readonly showsCommands: boolean;
  /** Opens a dialog, or closes it with null. It stays open while the view behind it changes. */
  open(dialog: ComponentChildren): void;
  /** Reports the outcome of an action. */
  notify(text: string): void;
}

export const SessionContext = createContext<Session>({
  may: () => false,
  showsCommands: false,
  open: () => {},
  notify: () => {},
});

export const useSession = (): Session => useContext(SessionContext);
