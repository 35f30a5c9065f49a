import type { AnyActorLogic } from 'xstate';
import { hasNoAttempt } from '../../../src/machine.ts';
import { machineWith } from '../entities/kind-node.ts';

export const forever = () => new Promise<never>(() => {});

export function mailWith(send: AnyActorLogic, guard: unknown = hasNoAttempt('send')) {
  return machineWith(
    { send },
    {
      initial: 'sending',
      on: { cancel: '.cancelled' },
      states: {
        sending: {
          invoke: { id: 'send', src: 'send', onDone: 'sent' },
          on: { cancel: { guard: guard as never, target: 'cancelled' } },
          meta: { defer: ['cancel'] },
        },
        sent: {},
        cancelled: {},
      },
    },
  );
}
