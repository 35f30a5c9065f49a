/** The application: the navigation, the open view, and the dialog of an action. */
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { escapeDirectionMarks } from '../../support/shell.ts';
import { isInstance, type Place, queryOf } from '../protocol/place.ts';
import { Page, routeOf } from './page.tsx';
import { Empty } from './parts/elements.tsx';
import { useLive } from './parts/live.ts';
import { go, savedScroll, usePlace } from './parts/navigation.ts';
import { sleep } from './parts/platform.ts';
import { type Session, SessionContext } from './parts/session.ts';
import { Sidebar } from './sidebar.tsx';
import { summaryOf } from './views/overview.tsx';

const NOTICE_MS = 8_000;
const LATE = 'The server has not answered yet.';

/**
 * Identifies what a request path shows, ignoring its filters. While this stays the same, the
 * current view remains on the screen until new data arrives.
 */
function subjectOf(path = ''): string {
  const [route, query] = path.split('?');
  const parts = new URLSearchParams(query);
  return JSON.stringify([
    route,
    ...['machine', 'key', 'node', 'q', 'name'].map((part) => parts.get(part)),
  ]);
}

export function App() {
  const place = usePlace();
  const path = `${routeOf(place)}?${queryOf(place)}`;
  const polled = useLive(path);
  const { frame } = polled;
  const subject = subjectOf(path);
  const view = subjectOf(polled.path) === subject ? polled.view : undefined;
  const failure = polled.failure?.path === path ? polled.failure : undefined;
  const staleness = failure ? `${failure.text} Trying again …` : polled.isLate && LATE;
  const [dialog, open] = useState<ComponentChildren>(null);
  const [notice, notify] = useNotice();
  const main = useArrival(place, subject, view !== undefined && polled.path === path);
  useEscape(place);
  useEffect(() => void (subject && open(null)), [subject]);
  const session: Session = {
    may: (right) => frame?.may.includes(right) ?? false,
    showsCommands: frame?.showsCommands ?? false,
    open,
    notify,
  };
  return (
    <SessionContext.Provider value={session}>
      <button type="button" class="skip button" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      {frame && <Sidebar frame={frame} place={place} isLive={!staleness} />}
      <main
        ref={main}
        tabIndex={-1}
        aria-busy={polled.path !== path && !failure}
        class={polled.path === path ? '' : 'refiltered'}
      >
        {view !== undefined && staleness && (
          <p class="banner" role="alert">
            <b>This view is out of date.</b> {staleness}
          </p>
        )}
        {view !== undefined ? (
          <Page key={subject} place={place} view={view} />
        ) : failure ? (
          <div class="card" role="alert">
            <Empty icon="alert" title="This view cannot be shown">
              {failure.text}
            </Empty>
          </div>
        ) : (
          <p class="placeholder">{polled.isLate ? `Loading … ${LATE}` : 'Loading …'}</p>
        )}
        {dialog}
        <p role="status" class="notice">
          {notice}
        </p>
        <p role="status" class="unseen">
          {frame && summaryOf(frame.problems)}
        </p>
      </main>
    </SessionContext.Provider>
  );
}

function useNotice() {
  const [notice, setNotice] = useState('');
  const notify = (text: string) => {
    setNotice(text);
    void sleep(NOTICE_MS).then(() => setNotice((shown) => (shown === text ? '' : shown)));
  };
  return [notice, notify] as const;
}

/**
 * Does what a browser does for a new page, once its data has arrived: sets the title, scrolls, and
 * moves the focus. A changed filter does neither of the last two, since the user is still editing.
 */
function useArrival(place: Place, subject: string, isLoaded: boolean) {
  const main = useRef<HTMLElement>(null);
  const last = useRef({ subject, after: place.after });
  // It is read at once, because the page scrolls when "Loading" replaces a view.
  // biome-ignore lint/correctness/useExhaustiveDependencies: each navigation makes a new place
  const saved = useMemo(savedScroll, [place]);
  const arrived = useRef<Place>(null);
  useEffect(() => {
    if (!isLoaded || arrived.current === place) return;
    arrived.current = place;
    const title = main.current?.querySelector('h1')?.textContent ?? '';
    document.title = escapeDirectionMarks(`${title} – chartmesh`);
    if (last.current.subject !== subject) {
      scrollTo(0, 0);
      main.current?.focus({ preventScroll: true });
    } else if (last.current.after !== place.after && !document.activeElement?.closest('form')) {
      (main.current?.querySelector('.list') ?? main.current)?.scrollIntoView();
      const rows = main.current?.querySelector<HTMLElement>('.rows');
      (rows ?? main.current)?.focus({ preventScroll: true });
    }
    if (saved !== undefined) scrollTo(0, saved);
    last.current = { subject, after: place.after };
  }, [place, subject, saved, isLoaded]);
  return main;
}

/** Makes the Escape key navigate to the enclosing view. */
function useEscape(place: Place): void {
  useEffect(() => {
    const leave = ({ key, target }: KeyboardEvent) => {
      const isTyping = target instanceof Element && target.matches('input, select');
      if (key !== 'Escape' || isTyping || document.querySelector('dialog[open]')) return;
      if (place.view && place.name) go({ view: place.view });
      else if (place.view || place.machine) go(isInstance(place) ? { machine: place.machine } : {});
    };
    addEventListener('keydown', leave);
    return () => removeEventListener('keydown', leave);
  }, [place]);
}
