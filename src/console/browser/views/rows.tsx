/** A table of instances. */
import { kindOf } from '../../protocol/place.ts';
import type { Row } from '../../protocol/views.ts';
import { Age, Badge, StatePath } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { now } from '../parts/platform.ts';
import { countdown, day, timeOfDay } from '../parts/words.ts';

export function placeOfRow({ machine, key, node }: Row) {
  // An entity may move, so its address has no node.
  return { machine, key, node: kindOf(machine) === undefined ? (node ?? undefined) : undefined };
}

export function Rows({ rows }: { rows: readonly Row[] }) {
  const hasNodes = rows.some(({ machine }) => /^(actor|keyed):/.test(machine));
  return (
    <table class="rows" tabIndex={-1}>
      <thead>
        <tr>
          <th>Key</th>
          <th>State</th>
          {hasNodes && <th>Node</th>}
          <th class="numeric">For</th>
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={`${row.key} ${placeOfRow(row).node}`}>
            <td>
              <a class="link key" href={href(placeOfRow(row))}>
                <bdi>{row.title}</bdi>
              </a>
            </td>
            <td>
              <span class={row.isFinished ? 'soft' : ''} title={row.state}>
                <StatePath path={row.shortState} />
              </span>{' '}
              {row.halted !== null && (
                <Badge tone="alarm">{row.isUnreadable ? 'unreadable' : 'halted'}</Badge>
              )}
              {row.blocker && <Badge tone="warn">blocked</Badge>}
              <Activity row={row} />
              <Cause row={row} />
            </td>
            {hasNodes && <td class="soft">{row.nodeName}</td>}
            <td class="numeric soft">
              <Age since={row.since} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Activity({ row: { activity, blocker, due, step } }: { row: Row }) {
  if (!activity || blocker) return null;
  const facts = [step && `attempt ${step.attempt}`, step?.progress && `progress ${step.progress}`];
  return (
    <>
      <Badge tone={activity === 'running' ? 'live' : 'plain'}>{activity}</Badge>
      {due !== undefined && (
        <time
          class="soft"
          title={`${day(due)}, ${timeOfDay(due)}`}
        >{` ${countdown(due - now())}`}</time>
      )}
      {step && <small class="cause">{facts.filter(Boolean).join(', ')}</small>}
    </>
  );
}

function Cause({ row: { halted, blocker, failure, step } }: { row: Row }) {
  const text =
    halted ?? failure ?? step?.lastError ?? (blocker?.kind && `${blocker.kind}: ${blocker.error}`);
  return text ? (
    <small class="cause" title={text}>
      {text}
    </small>
  ) : null;
}
