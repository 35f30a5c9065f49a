import type { Place } from '../../protocol/place.ts';
import { href } from '../parts/navigation.ts';

/** Cursors lead only forwards. The browser's history leads back. */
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
