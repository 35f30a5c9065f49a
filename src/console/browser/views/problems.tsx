/** A list of problems, each with its link and its action. */
import { isStale } from '../../protocol/place.ts';
import type { Problem } from '../../protocol/views.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { RetryAllDialog } from '../actions/bulk-actions.tsx';
import { Age, Icon } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';

/**
 * The severe problems: work has stopped and does not resume by itself, or data is about to be
 * deleted.
 */
const SEVERE: readonly Problem['kind'][] = [
  'halted',
  'failed',
  'unreadable',
  'unserved',
  'retention',
  'lost',
  'cut',
  'store',
  'service',
];

/** A problem stays the same when its count changes. For these kinds, digits are in names. */
function identityOf({ kind, title, detail }: Pick<Problem, 'kind' | 'title' | 'detail'>): string {
  // A replica may be overloaded for several causes at once.
  if (kind === 'overload') return `${title} ${detail}`;
  return kind === 'service' || kind === 'group' ? title : title.replace(/[\d,]+/, '');
}

export function Problems({ problems }: { problems: readonly Problem[] }) {
  if (problems.length === 0) return null;
  return (
    <ul class="card problems" aria-label="Problems">
      {problems.map(({ kind, title, detail, location, since, place, parts }) => (
        <li key={`${kind} ${identityOf({ kind, title, detail })} ${place.cause}`}>
          <span class={`mark ${SEVERE.includes(kind) ? 'alarm' : 'warn'}`}>
            <Icon name="alert" />
          </span>
          <div>
            <strong>
              {place.machine || place.view ? <a href={href(place)}>{title}</a> : title}
            </strong>
            <p>
              {detail}
              {parts?.map((part, at) => (
                <span key={href(part.place)}>
                  {at === 0 ? ': ' : ', '}
                  <a class="link" href={href(part.place)}>
                    {part.title}
                  </a>
                </span>
              ))}
            </p>
            {location && <code class="location">{location}</code>}
          </div>
          {since !== null && (
            <span class="when">
              {kind !== 'refused' && 'for '}
              <Age since={since} />
              {kind === 'refused' && ' ago'}
            </span>
          )}
          {(kind === 'halted' || kind === 'failed') && (place.cause || isStale(place)) && (
            <ActionButton right="retry" dialog={<RetryAllDialog place={place} />}>
              Retry all
            </ActionButton>
          )}
        </li>
      ))}
    </ul>
  );
}
