/** The transitions of an instance, with their data, and the halts and retries between them. */
import { Fragment } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { MAX_NOTES } from '../../../limits/notes.ts';
import { isDebounced } from '../../protocol/place.ts';
import type { InstanceView, Note, Timeline, Transition } from '../../protocol/views.ts';
import { By, Card, Icon } from '../parts/elements.tsx';
import { get } from '../parts/requests.ts';
import { useSession } from '../parts/session.ts';
import { Preview, Tree } from '../parts/tree.tsx';
import { day, messageOf, timeOfDay } from '../parts/words.ts';
import { enteredText } from './state-change.ts';

/** The transitions that are listed at first. The chart shows all that are loaded. */
const FIRST_LISTED = 12;
const MORE_LISTED = 100;
/** Bounds the memory of a tab that stays open on a busy entity. */
const MAX_KEPT = 5_000;

interface Loaded extends Timeline {
  loadEarlier(): Promise<void>;
}

/** Joins the latest transitions of each poll with those that were loaded before. */
export function useTimeline({ machine, key, timeline, hasHistory }: InstanceView): Loaded {
  const known = useRef(timeline);
  const [, setLoads] = useState(0);
  const [first] = timeline.transitions;
  const { transitions, hasEarlier } = known.current;
  // Without an overlap, transitions were missed, or the entity was deleted and created again.
  const overlap = transitions.findIndex(({ seq, at }) => seq === first?.seq && at === first.at);
  known.current =
    hasHistory && overlap >= 0 && overlap < MAX_KEPT
      ? { hasEarlier, transitions: [...transitions.slice(0, overlap), ...timeline.transitions] }
      : timeline;
  const loadEarlier = async () => {
    const after = known.current.transitions[0]?.seq;
    const page = await get<Timeline>('history', { machine, key, after: `${after}` });
    if (known.current.transitions[0]?.seq !== after) return;
    known.current = { ...page, transitions: [...page.transitions, ...known.current.transitions] };
    setLoads((loads) => loads + 1);
  };
  return { ...known.current, loadEarlier };
}

interface Props {
  view: InstanceView;
  timeline: Loaded;
  mark(seq: number | undefined): void;
}

export function TimelineCard({ view, timeline, mark }: Props) {
  const { transitions, hasEarlier, loadEarlier } = timeline;
  const { notify } = useSession();
  const [listed, setListed] = useState(FIRST_LISTED);
  const [opened, setOpened] = useState<number>();
  const shown = transitions.slice(-listed);
  const canLoad = hasEarlier && view.hasHistory;
  const showEarlier = () => {
    setListed(shown.length + MORE_LISTED);
    if (canLoad && transitions.length < shown.length + MORE_LISTED) {
      loadEarlier().catch((error) => notify(messageOf(error)));
    }
  };
  const [first] = shown;
  return (
    <Card title="Timeline" aside={first && <span class="soft">{day(first.at)}</span>}>
      {(canLoad || shown.length < transitions.length) && (
        <button type="button" class="button small earlier" onClick={showEarlier}>
          Show earlier transitions
        </button>
      )}
      {hasEarlier && !view.hasHistory && (
        <p class="soft remark">
          {view.machine.startsWith('entity:')
            ? `This kind keeps no history, so only the last transitions in memory are known.${isDebounced(view.machine) ? '' : ' Set history in defineKind to keep them all.'}`
            : 'Earlier transitions are not known: a node keeps the last 8.'}
        </p>
      )}
      {view.hasHistory && !first && <p class="soft remark">No transition is stored.</p>}
      <ol class="timeline" onPointerLeave={() => mark(opened)}>
        {shown.map((transition, index) => {
          const { seq, at, notes } = transition;
          const before = transitions[transitions.length - shown.length + index - 1];
          const toggle = () => {
            setOpened(seq === opened ? undefined : seq);
            mark(seq === opened ? undefined : seq);
          };
          return (
            <Fragment key={seq}>
              <Notes notes={notes} />
              {index > 0 && before && day(before.at) !== day(at) && <li class="day">{day(at)}</li>}
              <TransitionItem
                transition={transition}
                entered={enteredText(before?.state, transition.state)}
                isOpen={seq === opened}
                toggle={toggle}
                point={() => mark(seq)}
              />
            </Fragment>
          );
        })}
        <Notes notes={view.notes} />
      </ol>
    </Card>
  );
}

interface ItemProps {
  transition: Transition;
  /** The states that the transition entered. Regions that stayed as they were are left out. */
  entered: string;
  isOpen: boolean;
  toggle(): void;
  point(): void;
}

function TransitionItem({ transition, entered, isOpen, toggle, point }: ItemProps) {
  const { seq, at, label, state, by, guards, data, omitted, isFailure, hasGap } = transition;
  return (
    <li class={`${isOpen ? 'open' : ''} ${isFailure ? 'failure' : ''}`} onPointerEnter={point}>
      <span class="seq">{seq}</span>
      <div>
        <button type="button" aria-expanded={isOpen} onClick={toggle} onFocus={point}>
          <b>{label}</b>
          {guards.map((guard) => ` [${guard}]`).join('')}
          {entered !== '' && <span class="soft"> → {entered}</span>}
        </button>
        <p class="gist">
          {hasGap && <span class="soft">path not fully known </span>}
          <By by={by} /> {!isOpen && data !== undefined && <Preview value={data} />}
        </p>
      </div>
      <time title={new Date(at).toISOString()}>{timeOfDay(at)}</time>
      {isOpen && (
        <div class="detail">
          {data === undefined ? <p class="soft">The event has no data.</p> : <Tree value={data} />}
          {hasGap && (
            <p class="soft">
              The chart may lack a part of this transition: it was recorded without its path, or the
              machine has changed since.
            </p>
          )}
          {state.includes(', ') && <p class="soft">Active afterwards: {state}</p>}
          {omitted && <p class="soft">Not stored: {omitted}</p>}
        </div>
      )}
    </li>
  );
}

function Notes({ notes }: { notes: readonly Note[] }) {
  return (
    <>
      {notes.length >= MAX_NOTES && (
        <li class="day">Only the last {MAX_NOTES} halts and retries are kept here.</li>
      )}
      {notes.map(({ type, at, by, step, error }) => (
        <li key={`${type} ${at}`} class={`note ${type}`}>
          <span class="seq">
            <Icon name={type === 'halted' ? 'alert' : type === 'retried' ? 'retry' : 'check'} />
          </span>
          <div>
            <b>{step === null ? type : `${step} ${type}`}</b> <By by={by} />
            {error !== null && <p class="gist">{error}</p>}
          </div>
          <time title={new Date(at).toISOString()}>{timeOfDay(at)}</time>
        </li>
      ))}
    </>
  );
}
