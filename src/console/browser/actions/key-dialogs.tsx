/** The dialogs that control a key of a queue. */
import type { ComponentChildren } from 'preact';
import type { Outcome } from '../../protocol/actions.ts';
import type { KeyView } from '../../protocol/views.ts';
import { post } from '../parts/requests.ts';
import { Dialog, reported } from './dialog.tsx';

interface Props {
  view: KeyView;
  action: string;
  /** Builds the control from the fields of the form. */
  control(field: (name: string) => string): object;
  children: ComponentChildren;
}

export function KeyDialog({ view: { machine, key }, action, control, children }: Props) {
  const submit = async (field: (name: string) => string) =>
    reported(await post<Outcome>('control', { machine, key }, { control: control(field) }), '');
  return (
    <Dialog
      title={action}
      action={action}
      isDestructive={action.startsWith('Drop')}
      submit={submit}
    >
      <p class="key">
        Key: <bdi>{key}</bdi>
      </p>
      {children}
    </Dialog>
  );
}

export function ConfigureDialog({ view }: { view: KeyView }) {
  const { perKey, keyRate } = view.settings;
  const control = (field: (name: string) => string) => {
    const rate = { count: Number(field('count')), perMs: Math.round(Number(field('per')) * 1_000) };
    const settings = {
      ...(field('perKey') && { perKey: Number(field('perKey')) }),
      ...(field('count') && { keyRate: rate }),
    };
    return { type: 'configure', settings };
  };
  const input = (name: string, label: string, value: number | undefined, step = '1') => (
    <label class="input">
      {label}
      <input name={name} type="number" min={step} step={step} defaultValue={value} />
    </label>
  );
  return (
    <KeyDialog view={view} action="Configure" control={control}>
      <p>These values replace the key's settings. Leave a field empty to use that of the queue.</p>
      {input('perKey', 'Calls at once (above 1, items may end in any order)', perKey)}
      {input('count', 'Most calls in a window', keyRate?.count)}
      {input('per', 'Window in seconds', (keyRate?.perMs ?? 60_000) / 1_000, '0.001')}
    </KeyDialog>
  );
}
