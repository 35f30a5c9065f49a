/** The backlogs of a queue, and the page of one key. */
import { useState } from 'preact/hooks';
import { counted } from '../../../support/plurals.ts';
import type { Place } from '../../protocol/place.ts';
import type { BacklogsView, KeyRow, KeyView } from '../../protocol/views.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { RetryDialog } from '../actions/entity-dialogs.tsx';
import { ConfigureDialog, KeyDialog } from '../actions/key-dialogs.tsx';
import { Age, Badge, Card, Empty, Heading, Icon, type Tone } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { now } from '../parts/platform.ts';
import { Tree } from '../parts/tree.tsx';
import { capSign, countdown, number, titleOf } from '../parts/words.ts';
import { Letters } from './letters.tsx';
import { Pager } from './pager.tsx';

const TONES: Readonly<Record<string, Tone>> = {
  halted: 'alarm',
  blocked: 'alarm',
  waiting: 'warn',
  paused: 'warn',
  running: 'live',
};

function StateBadge({ row: { state, halted } }: { row: KeyRow }) {
  const label = halted === null ? (state ?? 'not stored') : 'halted';
  return <Badge tone={TONES[label] ?? 'plain'}>{label}</Badge>;
}

export function BacklogsCard({ machine, view }: { machine: string; view: BacklogsView }) {
  const [isByAge, setByAge] = useState(false);
  const { keys, items, isCapped, isComplete } = view;
  const toggle = keys > 1 && (
    <button type="button" class="button small" onClick={() => setByAge(!isByAge)}>
      {isByAge ? 'Show the longest' : 'Show the oldest'}
    </button>
  );
  return (
    <Card title={isByAge ? 'Oldest backlogs' : 'Longest backlogs'} class="backlogs" aside={toggle}>
      <p class="matches soft">
        {`${isCapped || !isComplete ? 'At least ' : ''}${counted(items, 'item')} in ${counted(keys, 'key')}.`}
        {!isComplete && ' The scan has stopped at its limit, so other keys may have more.'}
      </p>
      {keys > 0 && (
        <table class="rows">
          <thead>
            <tr>
              <th>Key</th>
              <th>State</th>
              <th class="numeric">Items</th>
              <th class="numeric">Oldest</th>
            </tr>
          </thead>
          <tbody>
            {(isByAge ? view.oldest : view.longest).map((row) => (
              <tr key={row.key}>
                <td>
                  <a class="link key" href={href({ machine, key: row.key })}>
                    <bdi>{row.key}</bdi>
                  </a>
                  {row.note && <small class="cause">{row.note}</small>}
                </td>
                <td>
                  <StateBadge row={row} />
                  <small class="cause">{row.halted ?? row.failure?.error}</small>
                </td>
                <td class="numeric">{number(row.count) + capSign(row.isCapped)}</td>
                <td class="numeric soft">
                  {row.oldestAt !== null && <Age since={row.oldestAt} />}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </Card>
  );
}

export function KeyPage({ view, place }: { view: KeyView; place: Place }) {
  const { machine, key, state, since, note, count, oldestAt, items, failure, letters } = view;
  const size = (view.isCapped ? 'more than ' : '') + counted(count, 'item');
  const drop = (item: string, action: string, what: string) => (
    <ActionButton
      right="send"
      look="small danger"
      dialog={
        <KeyDialog view={view} action={action} control={() => ({ type: 'drop', item })}>
          <p>
            {what} An item that is running is spared. A dropped item becomes a dead letter, which
            goes to the end of the backlog if you resend it.
          </p>
        </KeyDialog>
      }
    >
      {action}
    </ActionButton>
  );
  const all = `This drops the whole backlog of ${size}, and any that are added until you confirm.`;
  return (
    <>
      <Heading
        title={key}
        above={<a href={href({ machine })}>{titleOf(machine)}</a>}
        badge={<StateBadge row={view} />}
        actions={view.halted === null && <Controls view={view} />}
      >
        {since !== null && (
          <span>
            {state} for <Age since={since} />
          </span>
        )}
        <span>{size}</span>
        {oldestAt !== null && (
          <span>
            the oldest added <Age since={oldestAt} /> ago
          </span>
        )}
        <span>{view.ownSettings || 'settings of the queue'}</span>
      </Heading>
      {note && <p class="callout">This key {note}.</p>}
      {view.held && <p class="callout">Held: {view.held}.</p>}
      <Verdict view={view} />
      <Card title="Items" class="items" aside={count > 0 && drop('all', 'Drop all', all)}>
        {items.length === 0 && (
          <Empty icon="check" title={place.after ? 'No more items' : 'No items'} />
        )}
        <ul class="letters">
          {items.map(({ id, at, input }) => (
            <li key={id}>
              <div>
                <p>
                  <b>Item {id}</b> {id === failure?.item && <Badge tone="warn">has failed</Badge>}{' '}
                  <span class="soft">
                    · added <Age since={at} /> ago
                  </span>
                </p>
                <Tree value={input} />
              </div>
              {drop(id, 'Drop', `This drops the item ${id}.`)}
            </li>
          ))}
        </ul>
        <Pager place={place} next={view.next} />
      </Card>
      {letters.length > 0 && (
        <Card title="Latest dead letters">
          <Letters machine={machine} letters={letters} showsEntity={false} />
        </Card>
      )}
    </>
  );
}

function Controls({ view }: { view: KeyView }) {
  const button = (type: string, action: string, text: string, look = '') => (
    <ActionButton
      right="send"
      look={look}
      dialog={
        <KeyDialog view={view} action={action} control={() => ({ type })}>
          <p>{text}</p>
        </KeyDialog>
      }
    >
      {action}
    </ActionButton>
  );
  return (
    <>
      {['paused', 'blocked', 'waiting'].includes(view.state ?? '') &&
        button('resume', 'Resume', 'The first item runs now, with all its retries.', 'primary')}
      {view.state !== 'paused' &&
        button('pause', 'Pause', 'No call starts until the key is resumed. Running calls finish.')}
      <ActionButton right="send" dialog={<ConfigureDialog view={view} />}>
        Configure
      </ActionButton>
    </>
  );
}

function Verdict({ view: { machine, key, state, halted, failure, retryAt } }: { view: KeyView }) {
  if (halted === null && failure === null) return null;
  const entity = { kind: titleOf(machine), key };
  return (
    <div class={`verdict ${halted !== null || state === 'blocked' ? 'alarm' : 'warn'}`}>
      <Icon name="alert" />
      <p>
        {halted === null
          ? `Item ${failure?.item} has failed attempt ${failure?.attempts}: `
          : 'Halted: '}
        <bdi class="error">{halted ?? failure?.error}</bdi>
        <br />
        {halted !== null
          ? 'Fix the cause and retry, or drop the item that causes it.'
          : state === 'blocked'
            ? 'No item runs until you resume the key. First fix the cause, or drop that item.'
            : state === 'waiting' && `Next attempt: ${countdown(retryAt - now())}.`}
      </p>
      {halted !== null && (
        <ActionButton
          right="retry"
          look="primary"
          dialog={<RetryDialog entity={entity} error={halted} hasOutputs={false} />}
        >
          Retry
        </ActionButton>
      )}
    </div>
  );
}
