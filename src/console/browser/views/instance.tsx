/** One entity or actor: why it waits, its path on the chart, its timeline and its context. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { durationText } from '../../../support/durations.ts';
import { kindOf } from '../../protocol/place.ts';
import type { InstanceView, Revealed, Status, Work } from '../../protocol/views.ts';
import { ActionButton } from '../actions/action-button.tsx';
import {
  CancelDialog,
  type Entity,
  ForgetDialog,
  idOf,
  labelOf,
  RepeatDialog,
  ResolveDialog,
  RetryDialog,
  RetryFailedDialog,
  SendDialog,
} from '../actions/entity-dialogs.tsx';
import { RepairDialog } from '../actions/repair-dialog.tsx';
import { PathChart } from '../chart/path-chart.tsx';
import { Age, Badge, Card, EntityLink, Heading, Icon, type Tone } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { get } from '../parts/requests.ts';
import { useSession } from '../parts/session.ts';
import { Tree } from '../parts/tree.tsx';
import { commandFor, messageOf, titleOf } from '../parts/words.ts';
import { Letters } from './letters.tsx';
import { TimelineCard, useTimeline } from './timeline.tsx';
import { TraceCard } from './trace.tsx';
import { WaitingCard } from './waiting.tsx';

const BADGES: Readonly<Record<Status | 'blocked', readonly [Tone, string]>> = {
  active: ['live', 'Active'],
  blocked: ['warn', 'Blocked'],
  done: ['plain', 'Finished'],
  halted: ['alarm', 'Halted'],
  unreadable: ['alarm', 'Unreadable'],
  error: ['alarm', 'Failed'],
  stopped: ['plain', 'Stopped'],
};

export function InstancePage({ view }: { view: InstanceView }) {
  const { machine, key, status, parent, letters } = view;
  const kind = kindOf(machine);
  const entity = kind === undefined ? null : { kind, key };
  const timeline = useTimeline(view);
  const [marked, setMarked] = useState<number>();
  const [tone, label] = view.failure
    ? BADGES.error
    : BADGES[view.blocker && status === 'active' ? 'blocked' : status];
  const command = useSession().showsCommands && commandFor(view);
  return (
    <>
      <Heading
        title={view.title}
        above={<a href={href({ machine })}>{titleOf(machine)}</a>}
        badge={<Badge tone={tone}>{label}</Badge>}
        actions={entity && <Actions view={view} entity={entity} />}
      >
        <span>
          <b title={view.state}>{view.shortState}</b> {status === 'done' ? 'reached' : 'for'}{' '}
          <Age since={view.since} />
          {status === 'done' && ' ago'}
          {view.expectedMs !== null && `, expected within ${durationText(view.expectedMs)}`}
        </span>
        {parent && (
          <span>
            child of <EntityLink link={parent} />
          </span>
        )}
        {view.oldVersion !== null && <span>stored with the old version {view.oldVersion}</span>}
        {view.node && <span>on {view.node}</span>}
      </Heading>
      <Verdict view={view} entity={entity} />
      {entity && <Failure view={view} entity={entity} />}
      {view.isCancelPending && (
        <Remark>
          This job was cancelled, but its step had begun, and continues with all its retries. To end
          it, choose <b>Cancel run</b> and then <b>Abort the step</b>. An <code>atMostOnce</code>{' '}
          attempt is never aborted.
        </Remark>
      )}
      {view.hasWaitingCreation && (
        <Remark>
          A creation waits under this key. If you delete the entity and keep its messages, a new run
          starts.
        </Remark>
      )}
      {view.holder !== null && <Remark>Held: {view.holder}.</Remark>}
      <div class="columns instance">
        <Card title="Path" class="chart" aside={<Legend isOpen={status === 'active'} />}>
          <PathChart
            view={view}
            transitions={timeline.transitions}
            marked={timeline.transitions.find(({ seq }) => seq === marked)}
          />
        </Card>
        <div class="stack">
          <WaitingCard view={view} entity={entity} />
          {view.trace && <TraceCard trace={view.trace} />}
          <TimelineCard view={view} timeline={timeline} mark={setMarked} />
          <Data view={view} isEntity={entity !== null} />
          {letters.length > 0 && (
            <Card title="Dead letters">
              <Letters machine={machine} letters={letters} showsEntity={false} />
            </Card>
          )}
          {command && (
            <Card title="Command line">
              <code class="copyable">{command}</code>
            </Card>
          )}
        </div>
      </div>
    </>
  );
}

function Actions({ view, entity }: { view: InstanceView; entity: Entity }) {
  const { may } = useSession();
  const isHalted = view.status === 'halted';
  const types = view.events.map(({ type }) => type);
  const takesEvents = view.status === 'active' || (isHalted && may('retry'));
  return (
    <>
      {takesEvents && view.isAbortable && (
        <ActionButton right="send" dialog={<CancelDialog entity={entity} isHalted={isHalted} />}>
          Cancel run
        </ActionButton>
      )}
      {takesEvents && (
        <ActionButton
          right="send"
          dialog={<SendDialog entity={entity} types={types} isHalted={isHalted} />}
        >
          Send event
        </ActionButton>
      )}
      {view.halted !== null && (
        <ActionButton right="repair" dialog={<RepairDialog entity={entity} />}>
          Repair
        </ActionButton>
      )}
      <ActionButton
        right="forget"
        look="danger"
        dialog={
          <ForgetDialog
            entity={entity}
            waiting={view.isAwaited ? view.parent : null}
            isUnreadable={view.status === 'unreadable'}
          />
        }
      >
        Delete
      </ActionButton>
    </>
  );
}

function Failure({ view: { failure, rerun }, entity }: { view: InstanceView; entity: Entity }) {
  const error = failure ?? rerun?.error;
  if (error === undefined) return null;
  return (
    <div class="verdict alarm">
      <Icon name="alert" />
      <p>
        {failure ? 'Failed in' : 'Its latest job has not succeeded:'}{' '}
        <bdi class="error">{error}</bdi>
        {rerun?.refusal && (
          <>
            <br />A retry is not possible, because {rerun.refusal}.
          </>
        )}
      </p>
      {!rerun?.refusal && (
        <ActionButton
          right="retry"
          look="primary"
          dialog={<RetryFailedDialog entity={entity} error={error} isRerun={rerun !== undefined} />}
        >
          Retry
        </ActionButton>
      )}
    </div>
  );
}

/** The banner at the top of the page that says why the entity makes no progress. */
function Verdict({ view, entity }: { view: InstanceView; entity: Entity | null }) {
  const { halted, blocker, status } = view;
  const cause = halted === null ? blocker : entity && { ...entity, error: halted };
  if (!cause) return null;
  const abandoned = view.work.find(({ isAbandoned }) => isAbandoned);
  if (entity && abandoned) return <Abandoned entity={entity} work={abandoned} />;
  if (cause.kind === null) {
    return <Remark>Waiting for a halted entity that you may not see.</Remark>;
  }
  return (
    <div class={`verdict ${halted === null ? 'warn' : 'alarm'}`}>
      <Icon name="alert" />
      <p>
        {halted === null ? (
          <>
            Waiting for <EntityLink link={cause} />, which is halted:{' '}
          </>
        ) : status === 'unreadable' ? (
          'Its stored record does not fit the machine: '
        ) : (
          'Halted after an error: '
        )}
        <bdi class="error">{cause.error}</bdi>
        {view.callsToConfirm.length > 0 && (
          <>
            <br />
            The call of {view.callsToConfirm.map(({ id }) => id).join(', ')} may have taken effect.
            Ask the provider, and resolve the step if it has.
          </>
        )}
      </p>
      {status !== 'unreadable' && !('isUnreadable' in cause) && (
        <ActionButton
          right="retry"
          look="primary"
          dialog={
            view.callsToConfirm.length > 0 ? (
              <RepeatDialog
                entity={cause}
                error={cause.error}
                calls={view.callsToConfirm}
                work={view.work}
                hasOutputs={view.keptOutputs.length > 0}
              />
            ) : (
              <RetryDialog
                entity={cause}
                error={cause.error}
                hasOutputs={view.hasBlockerOutputs ?? view.keptOutputs.length > 0}
              />
            )
          }
        >
          Retry
        </ActionButton>
      )}
    </div>
  );
}

/** Offers no retry, because the entity would get the same reply, and halt again. */
function Abandoned({ entity, work }: { entity: Entity; work: Work }) {
  const link = work.awaited?.link;
  return (
    <div class="verdict alarm">
      <Icon name="alert" />
      <p>
        Halted, because <bdi>{link?.kind ? idOf(link) : 'another entity'}</bdi> was deleted while
        this entity waited for it. A retry would halt again. To continue, resolve {labelOf(work)}{' '}
        with the outcome that it should have had.
      </p>
      <ActionButton
        right="resolve"
        look="primary"
        dialog={<ResolveDialog entity={entity} work={work} />}
      >
        Resolve
      </ActionButton>
    </div>
  );
}

function Remark({ children }: { children: ComponentChildren }) {
  return (
    <div class="verdict warn">
      <Icon name="alert" />
      <p>{children}</p>
    </div>
  );
}

function Legend({ isOpen }: { isOpen: boolean }) {
  return (
    <p class="legend">
      <span class="taken">taken</span>
      {isOpen && <span class="possible">possible next</span>}
    </p>
  );
}

function Data({ view, isEntity }: { view: InstanceView; isEntity: boolean }) {
  const { may, notify } = useSession();
  const [revealed, setRevealed] = useState<Revealed>();
  const { context, output } = revealed ?? view;
  const toggle = () => {
    if (revealed) return setRevealed(undefined);
    const { machine, key } = view;
    get<Revealed>('reveal', { machine, key }).then(setRevealed, (error) =>
      notify(messageOf(error)),
    );
  };
  const hasHidden = JSON.stringify([view.context, view.output]).includes('[hidden]');
  const button = isEntity && may('reveal') && hasHidden && (
    <button type="button" class="button small" onClick={toggle}>
      {revealed ? 'Hide values, and resume updates' : 'Reveal hidden values'}
    </button>
  );
  return (
    <>
      {output !== undefined && (
        <Card title="Output">
          <Tree value={output} />
        </Card>
      )}
      {view.keptOutputs.map((kept) => (
        <Card key={kept.id} title="Kept output">
          <p class="remark">{kept.text}</p>
          <Tree value={kept.output} />
        </Card>
      ))}
      <Card title="Context" aside={button}>
        <Tree value={context} />
      </Card>
    </>
  );
}
