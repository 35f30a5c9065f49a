/**
 * Generates machines with each form of `spawn`, `spawnChild` and `invoke`, with delayed sends, and
 * with history in a parallel state. `context.trace` counts the events that the machine has
 * received.
 */
import { NEVER, of } from 'rxjs';
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  cancel,
  createMachine,
  enqueueActions,
  fromCallback,
  fromEventObservable,
  fromObservable,
  fromPromise,
  fromTransition,
  raise,
  sendParent,
  sendTo,
  spawnChild,
} from 'xstate';
import { seededRandom } from '../../src/testing/clock/random.ts';

interface Facts {
  readonly context: { trace: Record<string, number>; refs: AnyActorRef[]; made: number };
  readonly event: AnyEventObject;
}

interface Spawning {
  spawn(src: unknown, options?: object): AnyActorRef;
}

const note = (textOf: (facts: Facts) => string) =>
  assign((facts: Facts) => {
    const [{ trace }, text] = [facts.context, textOf(facts)];
    return { trace: { ...trace, [text]: (trace[text] ?? 0) + 1 } };
  });

// XState cannot infer the types of a config that is assembled at run time.
const machineOf = (config: object, parts: object = {}): AnyStateMachine =>
  createMachine(config, parts);

function logicsOf(
  roundMs: number,
  isPortable: boolean,
  isSlow: boolean,
): Record<string, AnyActorLogic> {
  // Each move adds the latency to all pending delays (docs/cluster/rooms.md). So on slow links, the
  // delays of a player keep their order only if the oldest is the last one of its round.
  const outMs = 3 * roundMs + (isSlow ? 900 : 100);
  const player = machineOf({
    id: 'player',
    context: { pings: 0 },
    initial: 'playing',
    states: { playing: { after: { [outMs]: 'out' } }, out: { type: 'final' } },
    on: {
      ping: {
        actions: [
          assign({ pings: ({ context }) => context.pings + 1 }),
          sendParent(({ context }) => ({ type: 'heard', what: `ping ${context.pings}` })),
          sendParent({ type: 'heard', what: 'echo' }, { delay: roundMs + 500 }),
        ],
      },
    },
    output: ({ context }: { context: { pings: number } }) => context.pings,
  });
  const team = {
    id: 'team',
    entry: isPortable ? [] : [spawnChild(player), spawnChild('player')],
    invoke: { id: 'captain', src: 'player' },
    on: {
      ping: { actions: sendTo('captain', { type: 'ping' }) },
      heard: {
        actions: sendParent(({ event }: Facts) => ({ type: 'heard', what: `team ${event.what}` })),
      },
      'xstate.done.actor.*': { actions: sendParent({ type: 'heard', what: 'out' }) },
    },
  };
  return {
    player,
    team: machineOf(team, { actors: { player } }),
    reducer: fromTransition(({ pings }) => ({ pings: pings + 1 }), { pings: 0 }),
    promise: fromPromise(async () => 'saved'),
    failure: fromPromise(() => Promise.reject(new Error('declined'))),
    callback: fromCallback(({ receive, sendBack }) =>
      receive(() => sendBack({ type: 'heard', what: 'callback' })),
    ),
    observable: fromObservable(() => NEVER),
    events: fromEventObservable(() => of({ type: 'heard', what: 'events' })),
  };
}

/** With `isPortable`, the machine uses only what 0.6.0 can move. No delay is below `roundMs`. */
export function generatedFamily(
  seed: number,
  roundMs: number,
  isPortable = false,
  isSlow = false,
): AnyStateMachine {
  const random = seededRandom(seed);
  const chance = (share: number) => random.float() < share;
  const pick = <T>(items: readonly T[]) => items[Math.floor(random.float() * items.length)] as T;
  const newly = (share: number) => !isPortable && chance(share);
  const actors = logicsOf(roundMs, isPortable, isSlow);
  const names = [...Object.keys(actors), 'player', 'player', 'team'];
  const hasState = (name: string) => name === 'player' || name === 'reducer';
  const ended = note(({ event }) => `ended ${event.output ?? event.error?.message}`);
  // A restored child sends its snapshot again, so the trace has each value without a count.
  const changed = assign(({ context, event }: Facts) => ({
    trace: { ...context.trace, [`snapshot ${event.snapshot.context.pings}`]: 1 },
  }));

  function spawning() {
    const name = pick(names);
    const src = newly(0.5) ? (actors[name] as AnyActorLogic) : name;
    const [keepsRef, isNumbered, hasSystemId] = [chance(0.5), newly(0.3), chance(0.5)];
    const hasId = chance(0.5) || (isPortable && !keepsRef);
    const syncSnapshot = hasState(name) && newly(0.3);
    return enqueueActions(({ context: { made, refs }, enqueue }) => {
      const options: object = {
        syncSnapshot,
        ...(hasId && { id: isNumbered ? made : `child${made}` }),
        ...(hasSystemId && { systemId: `seat${made}` }),
      };
      enqueue.assign({ made: made + 1 });
      if (keepsRef)
        enqueue.assign({ refs: ({ spawn }: Spawning) => [...refs, spawn(src, options)] });
      else enqueue.spawnChild(src, options);
    });
  }

  function invoking(id: string) {
    const name = pick(names);
    return {
      // XState cannot find inline logic in a state with an unusual id.
      src: chance(0.3) && !id.startsWith('blue') ? actors[name] : name,
      ...(chance(0.5) && { id }),
      ...(hasState(name) && newly(0.5) && { onSnapshot: { actions: changed } }),
      onDone: { actions: note(({ event }) => `${id} ${event.output}`) },
    };
  }

  const ping = (options?: { delay: number }) =>
    enqueueActions(({ self, enqueue }) => {
      for (const child of Object.values(self.getSnapshot().children)) {
        // Skips the unnamed children of `spawnChild`, because plain XState loses track of them.
        if (child && !/^(x:|actor-)/.test(child.id))
          enqueue.sendTo(child, { type: 'ping' }, options);
      }
    });
  const pingKnown = enqueueActions(({ context, system, enqueue }) => {
    for (const child of [...context.refs, ...Object.values(system.getAll())])
      enqueue.sendTo(child, { type: 'ping' });
  });
  const stop = enqueueActions(({ context: { refs }, enqueue }) => {
    if (refs.length > 0) enqueue.stopChild(refs.at(-1));
    if (isPortable) enqueue.assign({ refs: refs.slice(0, -1) });
  });
  const look = note(({ context }) =>
    context.refs.map((ref) => `${typeof ref.id} ${ref.getSnapshot().status === 'done'}`).join(),
  );
  const alarm = (newly(0.5) ? 7 : 'alarm') as string;
  const alarmed = raise({ type: 'heard', what: 'alarm' } as AnyEventObject, {
    id: alarm,
    delay: 2 * roundMs + 300,
  });
  const turn = (name: string, next: string) => ({
    invoke: [invoking(`${name}1`), invoking(`${name}2`)].slice(pick([0, 1, 2])),
    after: { [pick(['turn', 2 * roundMs + 1_300])]: next },
    on: { next },
  });
  const game = {
    initial: 'on',
    states: {
      on: {
        initial: 'red',
        states: {
          red: turn('red', 'blue'),
          blue: { ...turn('blue', 'red'), ...(newly(0.3) && { id: pick([2, 'turn.blue']) }) },
          last: { type: 'history', history: pick(['shallow', 'deep']) },
        },
        on: { pause: 'paused' },
      },
      paused: { on: { pause: 'on.last', next: 'on.last' } },
    },
  };
  const on = {
    join: { actions: [spawning(), spawning()] },
    invite: { actions: spawning() },
    call: { actions: [ping(), pingKnown, look] },
    remind: { actions: [ping({ delay: roundMs + 300 }), cancel(alarm), alarmed] },
    leave: { actions: [look, stop, cancel(alarm)] },
  };
  const first = pick(['player', newly(1) ? actors.player : 'team']);
  const config = {
    id: 'family',
    type: 'parallel',
    context: ({ spawn }: Spawning) => ({
      trace: {},
      made: 1,
      refs: [spawn(first)],
    }),
    entry: spawning(),
    states: { game, lobby: { on, invoke: invoking('host') } },
    on: {
      heard: { actions: note(({ event }) => String(event.what)) },
      'xstate.done.actor.*': { actions: ended },
      'xstate.error.actor.*': { actions: ended },
      'xstate.snapshot.*': { actions: changed },
    },
  };
  return machineOf(config, { actors, delays: { turn: 4 * roundMs + 1_300 } });
}
