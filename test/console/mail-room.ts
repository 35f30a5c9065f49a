/** Two kinds with limits: both use `mail`, and only `resets` uses `sms`. */
import { setup } from 'xstate';
import type { ConsoleCluster } from '../../src/console/index.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { limit, step } from '../../src/machine.ts';

export async function openMailRoom(cluster: ConsoleCluster) {
  const mail = limit('mail', { concurrency: 10, perNode: 4, rate: { count: 50, perMs: 60_000 } });
  const sms = limit('sms', { rate: { count: 5, perMs: 1_000 } });
  const sendMail = step(async () => {}, { limit: mail });
  const sendSms = step(async () => {}, { limit: sms });
  const newsletter = setup({ actors: { sendMail } }).createMachine({
    initial: 'mailing',
    states: { mailing: { invoke: { src: 'sendMail', onDone: 'sent' } }, sent: { type: 'final' } },
  });
  const reset = setup({ actors: { sendMail, sendSms } }).createMachine({
    initial: 'mailing',
    states: {
      mailing: { invoke: { src: 'sendMail', onDone: 'texting' } },
      texting: { invoke: { src: 'sendSms', onDone: 'sent' } },
      sent: { type: 'final' },
    },
  });
  const newsletters = entities(cluster, defineKind({ name: 'newsletters', machine: newsletter }));
  const resets = entities(cluster, defineKind({ name: 'resets', machine: reset }));
  await Promise.all([newsletters.started, resets.started]);
  return { newsletters, resets };
}
