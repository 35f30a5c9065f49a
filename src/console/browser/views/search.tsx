/** The instances that have a text as their key, or in an indexed field. */
import { useEffect, useRef } from 'preact/hooks';
import type { Place } from '../../protocol/place.ts';
import type { SearchView } from '../../protocol/views.ts';
import { Card, Empty, Heading } from '../parts/elements.tsx';
import { go, href } from '../parts/navigation.ts';
import { titleOf } from '../parts/words.ts';
import { placeOfRow, Rows } from './rows.tsx';

export function SearchPage({ view, place }: { view: SearchView; place: Place }) {
  const { groups, failures } = view;
  const text = place.q?.trim() ?? '';
  const first = useRef(view);
  useEffect(() => {
    // A key that only one instance has opens that instance.
    const [group, other] = first.current.groups;
    const [row, second] = group?.rows ?? [];
    if (row && !second && !other && group?.field === null) go(placeOfRow(row), { replaces: true });
  }, []);
  return (
    <>
      <Heading title={text} above="Search" />
      {failures.map((failure) => (
        <p key={failure} class="callout warn">
          The results may be incomplete: {failure}
        </p>
      ))}
      {groups.length === 0 && (
        <div class="card">
          <Empty icon="search" title="Nothing found">
            The search compares whole keys, and whole values of indexed fields.
          </Empty>
        </div>
      )}
      {groups.map(({ machine, field, rows, hasMore }) => (
        <Card
          key={`${machine} ${field}`}
          title={`${titleOf(machine)} with this ${field ?? 'key'}`}
          aside={
            field !== null && (
              <a class="link" href={href({ machine, field, value: text })}>
                {hasMore ? 'Show all' : 'Open as a filter'}
              </a>
            )
          }
        >
          <Rows rows={rows} />
        </Card>
      ))}
    </>
  );
}
