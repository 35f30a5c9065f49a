/** What an instance waits for: steps, other entities, child machines, delays and events. */
import type { ComponentChildren } from 'preact';
import type { InstanceView, Work } from '../../protocol/views.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { type Entity, labelOf, ResolveDialog, RunNowDialog } from '../actions/entity-dialogs.tsx';
import { deferredByType } from '../parts/deferred.ts';
import { Age, Badge, Card, EntityLink, Icon, type IconName } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { now } from '../parts/platform.ts';
import { Tree } from '../parts/tree.tsx';
import { countdown, number, OVERDUE_MS } from '../parts/words.ts';

export function WaitingCard({ view, entity }: { view: InstanceView; entity: Entity | null }) {
  const { work, childMachines, delays } = view;
  const deferred = deferredByType(view);
  const isHalted = view.halted !== null;
  // A halted entity refuses events until it is resumed.
  const events = view.status === 'active' ? view.events : [];
  if ([work, childMachines, delays, deferred, events].every(({ length }) => length === 0)) {
    return null;
  }
  return (
    <Card title="Waiting for">
      <ul class="waits">
        {work.map((each) => (
          <WorkItem
            key={each.id}
            work={each}
            entity={entity}
            isHalted={isHalted}
            hasSucceeded={view.keptOutputs?.some(({ id }) => id === each.id)}
          />
        ))}
        {childMachines.map(({ id, machine, state }) => (
          <Item key={id} icon="chart" aside={state}>
            <a class="link" href={href({ machine })}>
              {id}
            </a>{' '}
            <span class="soft">child machine</span>
          </Item>
        ))}
        {delays.map(({ event, label, due, target }) => (
          <Item
            key={`${event} ${due}`}
            icon="clock"
            aside={
              <time class={now() - due > OVERDUE_MS ? 'late' : ''}>
                {isHalted ? 'held up' : countdown(due - now())}
              </time>
            }
          >
            <b>{label}</b> <Target target={target} />
          </Item>
        ))}
        {events.length > 0 && (
          <Item icon="event">
            <ul class="events" aria-label="Events">
              {events.map(({ type, target }) => (
                <li key={type}>
                  <b>{type}</b> <Target target={target} />
                </li>
              ))}
            </ul>
          </Item>
        )}
        {deferred.map(({ event, count, since }) => (
          <Item key={event} icon="letter" aside={since !== undefined && <Age since={since} />}>
            <b>{event}</b>{' '}
            <span class="soft">is deferred{count > 1 && ` ${number(count)} times`}</span>
          </Item>
        ))}
      </ul>
    </Card>
  );
}

function Target({ target }: { target: string }) {
  return target === '' ? null : <span class="soft">→ {target}</span>;
}

function Item(props: { icon: IconName; aside?: ComponentChildren; children: ComponentChildren }) {
  return (
    <li>
      <Icon name={props.icon} />
      <div>{props.children}</div>
      {props.aside && <div class="aside">{props.aside}</div>}
    </li>
  );
}

interface WorkProps {
  work: Work;
  entity: Entity | null;
  isHalted: boolean;
  /** Whether a halt has kept the output of the step. */
  hasSucceeded: boolean;
}

function WorkItem({ work, entity, isHalted, hasSucceeded }: WorkProps) {
  const { awaited, lastError, progress, idempotencyKey, status } = work;
  // A running attempt cannot be resolved. For a child that is halted, resolve the child's own step.
  const isResolvable = awaited
    ? isHalted || awaited.isMissing
    : idempotencyKey && (isHalted || status !== 'running');
  const resolve = entity && isResolvable && (
    <ActionButton
      right="resolve"
      look="small"
      dialog={<ResolveDialog entity={entity} work={work} />}
    >
      Resolve
    </ActionButton>
  );
  if (awaited) {
    const { link, state, halted, blocker } = awaited;
    const aside = (
      <>
        {state}
        {halted !== null && <Badge tone="alarm">halted</Badge>}
        {blocker && <Badge tone="warn">blocked</Badge>}
        {resolve}
      </>
    );
    return (
      <Item icon="chart" aside={aside}>
        <EntityLink link={link} />
        {awaited.isMissing && (
          <p class="soft">
            It does not exist: its message has not arrived yet, or it was deleted. If it was
            deleted, resolve the invocation.
          </p>
        )}
      </Item>
    );
  }
  const runNow = entity && !isHalted && status === 'paused' && (
    <ActionButton right="retry" look="small" dialog={<RunNowDialog entity={entity} />}>
      Run now
    </ActionButton>
  );
  const actions = resolve && (
    <>
      {runNow}
      {resolve}
    </>
  );
  return (
    <Item icon="step" aside={actions}>
      <b>{labelOf(work)}</b>{' '}
      <span class="soft">
        {isHalted && hasSucceeded ? 'succeeded; its output is kept' : attemptOf(work, isHalted)}
      </span>
      {lastError !== null && !isHalted && <small class="cause">Last error: {lastError}</small>}
      {progress !== undefined && <Tree value={{ progress }} />}
    </Item>
  );
}

function attemptOf({ status, attempt, retryAt }: Work, isHalted: boolean): string {
  if (isHalted) return attempt > 0 ? `stopped after attempt ${attempt}` : 'runs after a retry';
  if (status === 'running') return attempt > 1 ? `attempt ${attempt} is running` : 'is running';
  if (retryAt === null) return 'is queued';
  return `attempt ${attempt + 1} ${countdown(retryAt - now())}`;
}
