/** The limits of steps, with their queues and pauses. */

import { durationText, elapsedText } from '../../../support/durations.ts';
import type { LimitRow, LimitsView } from '../../protocol/views.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { PauseDialog, ResumeDialog } from '../actions/limit-dialogs.tsx';
import { Badge, By, Empty, Gaps, Heading, Scroller, Unknown } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { now } from '../parts/platform.ts';
import { number } from '../parts/words.ts';

export function LimitsPage({ view: { limits, failures } }: { view: LimitsView }) {
  return (
    <>
      <Heading title="Limits">Steps that run under a limit, or wait for its permits.</Heading>
      <Gaps failures={failures} />
      <div class="card">
        {limits.length === 0 && failures.length > 0 ? (
          <Unknown what="limits" />
        ) : limits.length === 0 ? (
          <Empty icon="limit" title="No limits">
            A step declares one with its option <code>limit</code>.
          </Empty>
        ) : (
          <Scroller label="Limits and their queues">
            <table>
              <thead>
                <tr>
                  <th>Limit</th>
                  <th>Kinds</th>
                  <th>Status</th>
                  <th>Allows</th>
                  <th class="numeric">Running</th>
                  <th class="numeric">Waiting</th>
                  <th>
                    <span class="unseen">Action</span>
                  </th>
                </tr>
              </thead>
              <tbody>
                {limits.map((limit) => (
                  <Row key={`${limit.name} ${limit.kinds}`} limit={limit} />
                ))}
              </tbody>
            </table>
          </Scroller>
        )}
      </div>
    </>
  );
}

function Row({ limit }: { limit: LimitRow }) {
  const { name, kinds, isShared, running, queued, paused } = limit;
  const dialog = paused ? <ResumeDialog limit={limit} /> : <PauseDialog limit={limit} />;
  return (
    <tr>
      <td>
        <b>{name}</b>
      </td>
      <td>
        {kinds.map((kind) => (
          <div key={kind}>
            <a class="link" href={href({ machine: `entity:${kind}` })}>
              {kind}
            </a>
          </div>
        ))}
        {isShared && <div class="soft">and others</div>}
      </td>
      <td>
        <Status {...limit} />
      </td>
      <td>
        {rulesOf(limit).map((rule) => (
          <div key={rule}>{rule}</div>
        ))}
      </td>
      <td class="numeric">{running === null ? '–' : number(running)}</td>
      <td class="numeric">{number(queued)}</td>
      <td class="numeric">
        {!isShared && (
          <ActionButton right="pause" look="small" dialog={dialog}>
            {paused ? 'Resume' : 'Pause'}
            <span class="unseen"> {name}</span>
          </ActionButton>
        )}
      </td>
    </tr>
  );
}

function Status({ paused, queued }: LimitRow) {
  if (paused === null) {
    return queued > 0 ? <Badge tone="live">Busy</Badge> : <Badge tone="good">OK</Badge>;
  }
  return (
    <>
      <Badge tone="warn">Paused</Badge> <By by={paused.by} />
      <div class="soft">
        {paused.until === null ? 'until resumed' : `${elapsedText(paused.until - now())} left`}
      </div>
    </>
  );
}

function rulesOf({
  concurrency,
  perNode,
  perGroup,
  rates,
  groupRate,
}: LimitRow): readonly string[] {
  const rateOf = ({ count, perMs }: { count: number; perMs: number }) =>
    `${number(count)} in ${durationText(perMs)}`;
  return [
    ...(concurrency === null ? [] : [`${number(concurrency)} at once`]),
    ...(perNode === undefined ? [] : [`up to ${number(perNode)} at once on each node`]),
    ...rates.map((rate) => `${rateOf(rate)}, ${number(rate.used)} used`),
    ...(perGroup === null ? [] : [`${number(perGroup)} at once for each group`]),
    ...(groupRate === null ? [] : [`${rateOf(groupRate)} for each group`]),
  ];
}
