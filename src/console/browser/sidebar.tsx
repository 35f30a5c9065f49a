/** The navigation, with the search. */
import { useEffect, useRef } from 'preact/hooks';
import type { Place } from '../protocol/place.ts';
import type { Frame } from '../protocol/views.ts';
import { Icon, type IconName } from './parts/elements.tsx';
import { go, href } from './parts/navigation.ts';
import { capSign, shortNumber, titleOf } from './parts/words.ts';
import { toggleTheme } from './theme.ts';

export function Sidebar({ frame, place, isLive }: { frame: Frame; place: Place; isLive: boolean }) {
  const isOfNode = place.machine?.startsWith('node:');
  const current = place.view ?? (isOfNode ? 'cluster' : place.machine);
  const group = (title: string, prefix: string) => {
    const members = frame.machines.filter(({ machine }) => machine.startsWith(prefix));
    if (members.length === 0) return null;
    return (
      <>
        <p class="group">{title}</p>
        <ul aria-label={title}>
          {members.map(({ machine, count, isCapped, hasProblems }) => (
            <Item
              key={machine}
              current={current}
              count={count}
              isCapped={isCapped}
              hasProblems={hasProblems}
              place={{ machine }}
              icon="chart"
              title={titleOf(machine)}
            />
          ))}
        </ul>
      </>
    );
  };
  const places = useRef<HTMLDivElement>(null);
  // biome-ignore lint/correctness/useExhaustiveDependencies: it decides which link is current
  useEffect(() => {
    // On a phone, the links are one row that scrolls.
    const link = places.current?.querySelector<HTMLElement>('[aria-current=page]');
    if (link) places.current?.scrollTo({ left: link.offsetLeft - innerWidth / 3 });
  }, [current]);
  const { problems, deadLetters, feeds, limits, nodes, services, groups } = frame;
  return (
    <nav aria-label="Console">
      <a class="brand" href={href({})}>
        <Icon name="chart" />
        <span>
          chartmesh<small title={frame.title}>{frame.title}</small>
        </span>
      </a>
      <Search />
      <div class="places" ref={places}>
        <ul>
          <Item
            current={current}
            place={{}}
            icon="overview"
            title="Overview"
            count={problems || undefined}
            hasProblems={problems > 0}
          />
          {services && (
            <Item
              current={current}
              place={{ view: 'services' }}
              icon="service"
              title="Services"
              {...services}
            />
          )}
          {groups && (
            <Item
              current={current}
              place={{ view: 'groups' }}
              icon="members"
              title="Groups"
              {...groups}
            />
          )}
        </ul>
        <p class="group">System</p>
        <ul aria-label="System">
          <Item
            current={current}
            place={{ view: 'dead-letters' }}
            icon="letter"
            title="Dead letters"
            count={deadLetters}
          />
          <Item
            current={current}
            place={{ view: 'feeds' }}
            icon="feed"
            title="Feeds"
            count={feeds}
          />
          <Item
            current={current}
            place={{ view: 'limits' }}
            icon="limit"
            title="Limits"
            count={limits}
          />
          {nodes !== null && (
            <Item
              current={current}
              place={{ view: 'cluster' }}
              icon="cluster"
              title="Cluster"
              count={nodes}
            />
          )}
        </ul>
        {group('Entities', 'entity:')}
        {group('Actors', 'actor:')}
        {group('Keyed actors', 'keyed:')}
      </div>
      <div class="account">
        <span>
          <bdi>{frame.user}</bdi>
          <small class={isLive ? 'is-live' : ''}>
            {isLive ? 'Live' : 'Not live'}
            {frame.may.length === 0 && ', read-only'}
          </small>
        </span>
        <button type="button" class="button square" onClick={toggleTheme}>
          <Icon name="theme" label="Switch between light and dark" />
        </button>
      </div>
    </nav>
  );
}

interface ItemProps {
  place: Place;
  current: string | undefined;
  icon: IconName;
  title: string;
  /** Null if it is not known. */
  count: number | null | undefined;
  isCapped?: boolean | undefined;
  hasProblems?: boolean;
}

function Item({ place, current, icon, title, count, isCapped, hasProblems = false }: ItemProps) {
  return (
    <li>
      <a href={href(place)} aria-current={(place.view ?? place.machine) === current && 'page'}>
        <Icon name={icon} />
        <span>{title}</span>
        {hasProblems && <i class="dot" role="img" aria-label="has problems" />}
        {count === null && <small title="Not known">?</small>}
        {typeof count === 'number' && <small>{shortNumber(count) + capSign(isCapped)}</small>}
      </a>
    </li>
  );
}

function Search() {
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const focus = (event: KeyboardEvent) => {
      const { key, target, ctrlKey, metaKey } = event;
      const isTyping = target instanceof Element && target.matches('input, textarea, select');
      if (key !== '/' || isTyping || ctrlKey || metaKey) return;
      event.preventDefault();
      input.current?.select();
    };
    addEventListener('keydown', focus);
    return () => removeEventListener('keydown', focus);
  }, []);
  return (
    <search>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          const q = input.current?.value.trim();
          if (q) go({ view: 'search', q });
        }}
      >
        <Icon name="search" />
        <input
          ref={input}
          type="search"
          placeholder="Key, prefix or value"
          aria-label="Search by key or indexed field"
          autocomplete="off"
          spellcheck={false}
        />
        <kbd>/</kbd>
      </form>
    </search>
  );
}
