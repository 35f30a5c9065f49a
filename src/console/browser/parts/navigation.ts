/**
 * Client-side routing: keeps the current view and its parameters (a `Place`) in the address bar.
 */
import { useEffect, useState } from 'preact/hooks';
import { addressOf, type Place, placeAt } from '../../protocol/place.ts';

export const BASE = document.documentElement.dataset.base ?? '';

export const href = (place: Place): string => BASE + addressOf(place);

export const entityAt = (kind: string, key: string): Place => ({ machine: `entity:${kind}`, key });

export function go(target: Place | string, { replaces = false } = {}): void {
  const address = typeof target === 'string' ? target : href(target);
  saveScroll();
  history[replaces ? 'replaceState' : 'pushState'](null, '', address);
  dispatchEvent(new PopStateEvent('popstate'));
}

/**
 * Stores the scroll position in the current entry of the history. The browser would restore it
 * before the view's data has arrived, when the page is still too short.
 */
function saveScroll(): void {
  history.replaceState({ scrollY }, '');
}

/** Undefined unless the user has returned to the current entry of the history. */
export const savedScroll = (): number | undefined => history.state?.scrollY;

function currentPlace(): Place {
  return placeAt(location.pathname.slice(BASE.length), new URLSearchParams(location.search)) ?? {};
}

function followLink(event: MouseEvent): void {
  const { target, button, ctrlKey, metaKey, shiftKey, altKey } = event;
  const address = target instanceof Element && target.closest('a')?.getAttribute('href');
  if (!address || button !== 0 || ctrlKey || metaKey || shiftKey || altKey) return;
  event.preventDefault();
  go(address);
}

export function usePlace(): Place {
  const [place, setPlace] = useState(currentPlace);
  useEffect(() => {
    const update = () => setPlace(currentPlace());
    history.scrollRestoration = 'manual';
    addEventListener('scrollend', saveScroll);
    addEventListener('popstate', update);
    addEventListener('click', followLink);
    return () => {
      removeEventListener('scrollend', saveScroll);
      removeEventListener('popstate', update);
      removeEventListener('click', followLink);
    };
  }, []);
  return place;
}
