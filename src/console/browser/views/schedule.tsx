/** The schedule of a kind, with the actions of its scheduler. */
import { useState } from 'preact/hooks';
import type { ScheduleView } from '../../protocol/views.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { Dialog, reported } from '../actions/dialog.tsx';
import { Age, Badge, Card } from '../parts/elements.tsx';
import { newIdempotencyKey } from '../parts/platform.ts';
import { post } from '../parts/requests.ts';
import { titleOf } from '../parts/words.ts';

const ACTIONS = {
  pause: {
    label: 'Pause',
    text: 'No run starts until you resume the schedule, and the runs that fall due until then are skipped. Runs that have started continue.',
    report: 'The schedule is paused.',
  },
  resume: {
    label: 'Resume',
    text: 'The schedule continues with its next run. The runs that were skipped during the pause are not made up.',
    report: 'The schedule is resumed.',
  },
  run: {
    label: 'Run now',
    text: 'This starts a run besides the scheduled ones. If you choose a past time, the run starts only if no run for that time is still stored.',
    report: 'The run is requested.',
  },
};

const withZone = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'long' })
  .format;

export function Schedule({ machine, schedule }: { machine: string; schedule: ScheduleView }) {
  const { pausedSince = null, nextAt = null } = schedule.status ?? {};
  const types = [pausedSince === null ? 'pause' : 'resume', 'run'] as const;
  const buttons = types.map((type) => (
    <ActionButton
      key={type}
      right="send"
      look="small"
      dialog={<ScheduleDialog machine={machine} type={type} />}
    >
      {ACTIONS[type].label}
    </ActionButton>
  ));
  return (
    <Card title="Schedule" class="schedule" aside={<div class="buttons">{buttons}</div>}>
      <p>
        <code>{schedule.patterns.join(' or ')}</code>
        {pausedSince === null ? (
          <span>
            {nextAt === null ? 'The next time is not known' : `Next run: ${withZone(nextAt)}`}
          </span>
        ) : (
          <Badge tone="warn">
            paused for <Age since={pausedSince} />
          </Badge>
        )}
      </p>
    </Card>
  );
}

function ScheduleDialog({ machine, type }: { machine: string; type: keyof typeof ACTIONS }) {
  const { label, text, report } = ACTIONS[type];
  // Submitting again after a lost response must not start a second run.
  const [once] = useState(newIdempotencyKey);
  const submit = async (fields: (name: string) => string) => {
    const at = fields('at').trim();
    return reported(
      await post('schedule', { machine }, { event: { type, ...(at && { at }) }, once }),
      report,
    );
  };
  return (
    <Dialog title={`${label}: ${titleOf(machine)}`} action={label} submit={submit}>
      <p>{text}</p>
      {type === 'run' && (
        <label class="input">
          A past time, or empty for the present
          <input name="at" placeholder="2026-01-31T03:00Z" autocomplete="off" />
        </label>
      )}
    </Dialog>
  );
}
