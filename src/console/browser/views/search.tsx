/**
 * The search results: instances whose key equals or begins with the search text, or that have it in
 * an indexed field.
 */
import { useEffect, useRef } from 'preact/hooks';
import type { Place } from '../../protocol/place.ts';
import type { SearchView } from '../../protocol/views.ts';
import { Card, Empty, Gaps, Heading, Unknown } from '../parts/elements.tsx';
import { go, href } from '../parts/navigation.ts';
import { titleOf } from '../parts/words.ts';
import { placeOfRow, Rows } from './rows.tsx';

export function SearchPage({ view, place }: { view: SearchView; place: Place }) {
  const { groups, failures } = view;
  const text = place.q?.trim() ?? '';
  const first = useRef(view);
  useEffect(() => {
    // If exactly one instance has this key, open it directly, unless longer keys of its kind match
    // too. Longer keys of other kinds are ignored, since the keys of children begin with their
    // parent's key.
    const all = first.current.groups;
    const [group, other] = all.filter(({ prefix }) => prefix === undefined);
    const [row, second] = group?.rows ?? [];
    const hasLonger = all.some(({ machine, prefix }) => prefix && machine === group?.machine);
    const isOnly = row && !second && !other && !hasLonger && group?.field === null;
    if (isOnly) go(placeOfRow(row), { replaces: true });
  }, []);
  return (
    <>
      <Heading title={text} above="Search" />
      <Gaps failures={failures} />
      {groups.length === 0 && (
        <div class="card">
          {failures.length > 0 ? (
            <Unknown what="results" />
          ) : (
            <Empty icon="search" title="Nothing found">
              The search compares the beginnings of keys, and whole values of indexed fields. Case
              matters.
            </Empty>
          )}
        </div>
      )}
      {groups.map(({ machine, field, prefix, rows, hasMore }) => (
        <Card
          key={`${machine} ${field} ${prefix}`}
          title={`${titleOf(machine)} ${prefix ? 'whose key begins with this' : `with this ${field ?? 'key'}`}`}
          aside={
            (field !== null || prefix) && (
              <a
                class="link"
                href={href(field === null ? { machine, prefix } : { machine, field, value: text })}
              >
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
