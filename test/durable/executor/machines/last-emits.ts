/** Actors that emit something in their last transition. */
import { type AnyActorRef, createMachine, emit, forwardTo, fromCallback, setup } from 'xstate';
import type { EffectRecorder, Entry } from '../effect-recorder.ts';

const hear = (w: EffectRecorder, actor: AnyActorRef | undefined) =>
  void actor?.on('*', ({ type }) => w.log(`-${type}`));

export const lastEmits: Entry = {
  events: ['HEAR', 'GO', 'STOP'],
  make: (w) => {
    const child = createMachine({
      initial: 'on',
      states: { on: { on: { GO: 'off' } }, off: { type: 'final', entry: emit({ type: 'bye' }) } },
    });
    const code = fromCallback(
      ({ emit: tell }) =>
        () =>
          tell({ type: 'closed' }),
    );
    return setup({ actors: { child, code } }).createMachine({
      initial: 'busy',
      entry: ({ self }) => hear(w, self),
      states: {
        busy: {
          invoke: [
            { src: 'child', id: 'child', onDone: 'idle' },
            { src: 'code', id: 'code' },
          ],
          on: {
            HEAR: {
              actions: ({ self }) => {
                for (const actor of Object.values<AnyActorRef | undefined>(
                  self.getSnapshot().children,
                )) {
                  hear(w, actor);
                }
              },
            },
            GO: { actions: forwardTo('child') },
            STOP: 'over',
          },
        },
        idle: { on: { GO: 'busy' } },
        over: { type: 'final', entry: emit({ type: 'over' }) },
      },
    });
  },
  // The listeners are not stored, so the next process does not have them.
  beginsAnew: true,
};
