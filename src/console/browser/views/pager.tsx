import type { Place } from '../../protocol/place.ts';
import { href } from '../parts/navigation.ts';

/**
 * Links to the first and the next page. There is none to the previous page, because cursors only go
 * forwards; the browser's Back button does that.
 */
export function Pager({ place, next }: { place: Place; next: string | null }) {
  if (next === null && !place.after) return null;
  return (
    <div class="buttons pager">
      {place.after && (
        <a class="button small" href={href({ ...place, after: undefined })}>
          First page
        </a>
      )}
      {next !== null && (
        <a class="button small" href={href({ ...place, after: next })}>
          Next page
        </a>
      )}
    </div>
  );
}
