/** The counts of a kind's jobs by status. */
import type { QueueView } from '../../protocol/views.ts';
import { href } from '../parts/navigation.ts';
import { capSign, number } from '../parts/words.ts';

type Count = QueueView['queued'];

const countText = ({ count, isCapped }: Count): string =>
  count === 0 && isCapped ? 'unknown' : number(count) + capSign(isCapped);

/** Without `machine`, no node serves the kind: nothing runs, and no list can be opened. */
export function QueueFigures({ queue, machine }: { queue: QueueView; machine?: string }) {
  const { queued, running, delayed, halted, inbox } = queue;
  const figure = (label: string, count: Count, status?: string, tone = '') => (
    <div class={count.count > 0 ? tone : ''}>
      <dt>{label}</dt>
      <dd>
        {machine && status ? (
          <a href={href({ machine, status })} aria-label={`${countText(count)} ${status}`}>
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
    </dl>
  );
}
