/** The dialogs that pause and resume a limit. */

import { counted } from '../../../support/plurals.ts';
import type { LimitRow } from '../../protocol/views.ts';
import { post } from '../parts/requests.ts';
import { Dialog } from './dialog.tsx';

const MINUTE_MS = 60_000;
/** 24 days, the longest pause with an end. */
const MAX_MINUTES = 34_560;

export function PauseDialog({ limit: { name, kinds } }: { limit: LimitRow }) {
  const submit = async (fields: (name: string) => string) => {
    const minutes = fields('minutes');
    await post('pause', {}, { limit: name, ...(minutes && { ms: Number(minutes) * MINUTE_MS }) });
    return `${name} is paused.`;
  };
  return (
    <Dialog title={`Pause ${name}`} action="Pause" submit={submit}>
      <p>
        The steps of {kinds.join(', ')} that use this limit wait, on all nodes. Running attempts
        finish, and the delays of the machines still fire.
      </p>
      <label class="input">
        Minutes, or empty to pause until it is resumed
        <input name="minutes" type="number" min={1} max={MAX_MINUTES} autocomplete="off" />
      </label>
    </Dialog>
  );
}

export function ResumeDialog({ limit: { name, queued } }: { limit: LimitRow }) {
  const submit = async () => {
    await post('resume', {}, { limit: name });
    return `${name} is resumed.`;
  };
  return (
    <Dialog title={`Resume ${name}`} action="Resume" submit={submit}>
      <p>
        The pause ends, and {counted(queued, 'waiting step')} can start as fast as the limit allows.
      </p>
    </Dialog>
  );
}
