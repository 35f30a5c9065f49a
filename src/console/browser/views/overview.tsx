/** The first view: what is broken, and what each kind is doing. */

import { counted, plural } from '../../../support/plurals.ts';
import type { MachineSummary, Overview, UnservedKind } from '../../protocol/views.ts';
import { Badge, Card, Empty, Heading, StatePath, Unknown } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { blockedText, capSign, number, titleOf } from '../parts/words.ts';
import { ClusterPage } from './cluster.tsx';
import { Problems } from './problems.tsx';
import { QueueFigures } from './queue.tsx';
import { ServicesCard } from './services.tsx';

const MAX_STATES = 6;

export const summaryOf = (problems: number): string =>
  problems === 0 ? 'No problems' : counted(problems, 'problem');

export function OverviewPage({ view }: { view: Overview }) {
  const { problems, machines, unserved, services, cluster } = view;
  if (cluster) return <ClusterPage view={{ ...cluster, problems }} />;
  return (
    <>
      <Heading
        title="Overview"
        badge={
          problems.length === 0 && machines.some(({ isCounting }) => isCounting) ? (
            <Badge tone="plain">Counting…</Badge>
          ) : (
            <Badge tone={problems.length > 0 ? 'alarm' : 'good'}>
              {summaryOf(problems.length)}
            </Badge>
          )
        }
      />
      <Problems problems={problems} />
      {services && <ServicesCard services={services} />}
      {!services && machines.length === 0 && problems.length === 0 && (
        <div class="card">
          <Empty icon="chart" title="No entities or actors yet">
            A kind appears here as soon as a node serves it.
          </Empty>
        </div>
      )}
      <div class="tiles">
        {unserved?.map((kind) => (
          <UnservedTile key={kind.machine} {...kind} />
        ))}
        {machines.map((summary) => (
          <Tile key={summary.machine} {...summary} />
        ))}
      </div>
    </>
  );
}

export function UnservedTile({ machine, queue }: UnservedKind) {
  return (
    <Card
      title={titleOf(machine)}
      class="tile"
      aside={<Badge tone="alarm">no node serves it</Badge>}
    >
      <QueueFigures queue={queue} />
    </Card>
  );
}

function Tile(summary: MachineSummary) {
  const { machine, total, isCounting, halted, blocked, states, queue, isQueue } = summary;
  if (total === null) {
    return (
      <section class="card tile" aria-label={titleOf(machine)}>
        <div class="card-head">
          <h2>
            <a href={href({ machine })}>{titleOf(machine)}</a>
          </h2>
        </div>
        {isCounting ? <Empty icon="chart" title="Counting…" /> : <Unknown what="counts" />}
      </section>
    );
  }
  const occupied = states.filter(({ count }) => count > 0);
  const ends = occupied.filter(({ isTop, isFinal, isCapped }) => isTop && (isFinal || isCapped));
  const finished = ends.reduce((sum, { count }) => sum + count, 0);
  const open = occupied.filter((state) => state.isLeaf && !ends.includes(state));
  const most = Math.max(1, ...open.map(({ count }) => count));
  const largest = open.toSorted((a, b) => b.count - a.count).slice(0, MAX_STATES);
  return (
    <section class="card tile" aria-label={titleOf(machine)}>
      <div class="card-head">
        <h2>
          <a href={href({ machine })}>{titleOf(machine)}</a>
        </h2>
        <div class="buttons">
          {halted > 0 && (
            <a href={href({ machine, status: 'halted' })}>
              <Badge tone="alarm">{`${number(halted)} halted`}</Badge>
            </a>
          )}
          {blocked && (
            <a href={href({ machine, status: 'blocked' })}>
              <Badge tone="warn">{blockedText(blocked)}</Badge>
            </a>
          )}
        </div>
      </div>
      <p class="figure">
        <b>{number(total - finished)}</b>{' '}
        {isQueue
          ? plural(total - finished, 'key')
          : machine.startsWith('entity:')
            ? 'unfinished'
            : 'running'}
      </p>
      {queue && <QueueFigures queue={queue} machine={machine} states={states} />}
      <ul class="bars">
        {open
          .filter((state) => largest.includes(state))
          .map(({ id, path, count, isCapped, stuck, obstacle }) => (
            <li key={id}>
              <a href={href({ machine, state: id })}>
                <span title={path}>
                  <StatePath path={path} />
                </span>
                <span class={`bar ${obstacle ?? (stuck > 0 ? 'stuck' : '')}`}>
                  <i style={{ width: `${(100 * count) / most}%` }} />
                </span>
                <span>{number(count) + capSign(isCapped)}</span>
              </a>
            </li>
          ))}
        {open.length > largest.length && (
          <li class="soft">and {counted(open.length - largest.length, 'more state')}</li>
        )}
      </ul>
      <p class="ends">
        {ends.length === 0 && (isQueue ? 'Unused keys are deleted' : 'None finished')}
        {ends.map(({ id, path, count, isCapped }) => (
          <a key={id} href={href({ machine, state: id })}>
            <b>{number(count) + capSign(isCapped)}</b> {path}
          </a>
        ))}
      </p>
    </section>
  );
}
