/** The counts of a kind's jobs by status. */
import { failedIn } from '../../protocol/place.ts';
import type { QueueView, StateTotal } from '../../protocol/views.ts';
import { href } from '../parts/navigation.ts';
import { capSign, number } from '../parts/words.ts';

type Count = QueueView['queued'];

const countText = ({ count, isCapped }: Count): string =>
  count === 0 && isCapped ? 'unknown' : number(count) + capSign(isCapped);

interface Props {
  queue: QueueView;
  machine?: string;
  states?: readonly StateTotal[];
}

/** Without `machine`, no node serves the kind: nothing runs, and no list can be opened. */
export function QueueFigures({ queue, machine, states }: Props) {
  const { queued, running, delayed, halted, inbox } = queue;
  const failed = states?.find(({ id }) => id === failedIn(machine).state);
  const figure = (label: string, count: Count, status?: string, tone = '') => (
    <div class={count.count > 0 ? tone : ''}>
      <dt>{label}</dt>
      <dd>
        {machine && status ? (
          <a
            href={href(status === 'failed' ? failedIn(machine) : { machine, status })}
            aria-label={`${countText(count)} ${status}`}
          >
            {countText(count)}
          </a>
        ) : (
          countText(count)
        )}
      </dd>
    </div>
  );
  return (
    <dl class="figures queue">
      {(inbox.count > 0 || inbox.isCapped) && figure('Inbox', inbox)}
      {figure('Queued', queued, 'queued')}
      {figure(machine ? 'Running' : 'Interrupted', running, 'running', machine ? 'live' : 'warn')}
      {figure('Delayed', delayed, 'delayed')}
      {figure('Halted', halted, 'halted', 'alarm')}
      {failed && figure('Failed', { isCapped: false, ...failed }, 'failed', 'alarm')}
    </dl>
  );
}
