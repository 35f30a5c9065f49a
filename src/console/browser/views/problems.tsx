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
  'blocked',
  'failed',
  'unreadable',
  'unserved',
  'retention',
  'lost',
  'cut',
  'store',
  'service',
];

/**
 * Identifies a problem by its link, because the counts and the ages in its words change while its
 * dialog is open. Problems with the same link are numbered.
 */
function identitiesOf(problems: readonly Problem[]): readonly string[] {
  const links = problems.map(
    ({ kind, place, parts }) => `${kind} ${href(parts?.[0]?.place ?? place)}`,
  );
  return links.map(
    (link, at) => `${link} ${links.slice(0, at).filter((each) => each === link).length}`,
  );
}

export function Problems({ problems }: { problems: readonly Problem[] }) {
  if (problems.length === 0) return null;
  const identities = identitiesOf(problems);
  return (
    <ul class="card problems" aria-label="Problems">
      {problems.map(
        ({ kind, title, detail, location, since, place, parts, needsResolve }, index) => (
          <li key={identities[index]}>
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
                    {at === 0 ? ' It affects ' : ', '}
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
            {(kind === 'halted' || kind === 'failed') &&
              (place.cause || isStale(place)) &&
              !needsResolve && (
                <ActionButton right="retry" dialog={<RetryAllDialog place={place} />}>
                  Retry all
                </ActionButton>
              )}
          </li>
        ),
      )}
    </ul>
  );
}
