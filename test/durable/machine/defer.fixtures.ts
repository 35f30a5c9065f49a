import { type AnyStateMachine, assign, createActor } from 'xstate';

export const log = assign({ log: ({ context, event }) => [...context.log, event.n] });

export function logAfter(logic: AnyStateMachine, ...events: { type: string; n?: number }[]) {
  const actor = createActor(logic).start();
  for (const event of events) actor.send(event);
  return actor.getSnapshot().context.log;
}
