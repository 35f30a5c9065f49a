/** The small elements from which all views are built. */
import type { ComponentChildren } from 'preact';
import { elapsedText } from '../../../support/durations.ts';
import type { Link, Sender, WithGaps } from '../../protocol/views.ts';
import { entityAt, href } from './navigation.ts';
import { now } from './platform.ts';
import { day, timeOfDay } from './words.ts';

const ICONS = {
  alert: 'M8 2 14.5 13.5h-13zM8 6.5v3M8 11.5v.1',
  check: 'M3 8.5l3.2 3.2L13 4.8',
  clock: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M8 5v3.2l2 1.3',
  search: 'M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M10.5 10.5 14 14',
  overview: 'M2.5 2.5h4v4h-4zM9.5 2.5h4v4h-4zM2.5 9.5h4v4h-4zM9.5 9.5h4v4h-4z',
  chart: 'M2 2.5h7v4H2zM7 9.5h7v4H7zM4.5 6.5v5H7',
  letter: 'M2 3.5h12v9H2zM2 4l6 5 6-5',
  feed: 'M2.5 4h7M2.5 8h11M2.5 12h7M11 5.5 13.5 8 11 10.5',
  limit: 'M3 12.5a6 6 0 1 1 10 0zM8 9.5l2.5-3.5',
  cluster: 'M6 2h4v3.5H6zM1.5 10.5h4V14h-4zM10.5 10.5h4V14h-4zM8 5.5V8M3.5 10.5V8h9v2.5',
  service: 'M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h.1M4.5 11.25h.1',
  members:
    'M6 4.5a2 2 0 1 0 4 0 2 2 0 0 0-4 0M2 11.5a2 2 0 1 0 4 0 2 2 0 0 0-4 0M10 11.5a2 2 0 1 0 4 0 2 2 0 0 0-4 0',
  event: 'M9 1.5 3.5 9H8l-1 5.5L12.5 7H8z',
  step: 'M5 3l8 5-8 5z',
  retry: 'M13 8a5 5 0 1 1-1.6-3.7M12 1.5v3H9',
  theme: 'M13.5 9.5A6 6 0 0 1 6.5 2.5a6 6 0 1 0 7 7',
} as const;

export type IconName = keyof typeof ICONS;
export type Tone = 'alarm' | 'warn' | 'live' | 'good' | 'plain';

export function Icon({ name, label }: { name: IconName; label?: string }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" role="img" aria-label={label} aria-hidden={!label}>
      <path d={ICONS[name]} />
    </svg>
  );
}

export function Badge({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

interface CardProps {
  title: string;
  aside?: ComponentChildren;
  class?: string;
  children: ComponentChildren;
}

export function Card({ title, aside, class: name = '', children }: CardProps) {
  return (
    <section class={`card ${name}`} aria-label={title}>
      <div class="card-head">
        <h2>{title}</h2>
        {aside}
      </div>
      {children}
    </section>
  );
}

interface HeadingProps {
  title: string;
  /** The link to the enclosing view. */
  above?: ComponentChildren;
  badge?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function Heading({ title, above, badge, actions, children }: HeadingProps) {
  return (
    <header class="heading">
      <div>
        <div class="title">
          {above && <span class="above">{above}</span>}
          <h1 title={title}>
            <bdi>{title}</bdi>
          </h1>
          {badge}
        </div>
        {children && <p class="facts">{children}</p>}
      </div>
      {actions && <div class="buttons">{actions}</div>}
    </header>
  );
}

interface EmptyProps {
  icon: IconName;
  title: string;
  children?: ComponentChildren;
}

export function Empty({ icon, title, children }: EmptyProps) {
  return (
    <div class={`empty ${icon}`}>
      <Icon name={icon} />
      <strong>{title}</strong>
      {children && <p>{children}</p>}
    </div>
  );
}

/** Shows the reasons why the lists of a view may be incomplete. */
export function Gaps({ failures }: WithGaps) {
  return (
    <>
      {failures.map((failure) => (
        <p key={failure} class="callout warn">
          This view may be incomplete: {failure}
        </p>
      ))}
    </>
  );
}

/** Shown instead of an empty list when the data could not be read. */
export function Unknown({ what }: { what: string }) {
  return (
    <Empty icon="alert" title={`The ${what} are not known`}>
      The console asks again every second.
    </Empty>
  );
}

/** A region that scrolls sideways, which the keyboard must be able to reach. */
export function Scroller({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: arrow keys scroll only a focused element
    <section class="scroller" tabIndex={0} aria-label={label}>
      {children}
    </section>
  );
}

export function Age({ since }: { since: number }) {
  return <time title={`${day(since)}, ${timeOfDay(since)}`}>{elapsedText(now() - since)}</time>;
}

export function EntityLink({ link }: { link: Link }) {
  if (link.kind === null) return <span>another entity</span>;
  return (
    <a class="link" href={href(entityAt(link.kind, link.key))}>
      <bdi>{`${link.kind}/${link.key}`}</bdi>
    </a>
  );
}

export function By({ by }: { by: Sender }) {
  if (by === null) return null;
  return (
    <span class="by">
      {typeof by === 'string' ? 'by ' : 'from '}
      {typeof by === 'string' ? <bdi>{by}</bdi> : <EntityLink link={by} />}
    </span>
  );
}

/** Lets a long path wrap after a dot, instead of inside the name of a state. */
export function StatePath({ path }: { path: string }) {
  return <>{path.split(/(?<=\.)/).map((name) => [name, <wbr key={name} />])}</>;
}
