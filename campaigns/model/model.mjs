// The reference model: what one entity does with each event, without XState, nodes or a store.
//
// A design is the table of a generated machine. Each state has a rule for the types of events that
// it takes, and may have a delay (`after`) and a promise (`invoke`) that lead to another state.
//
//   event     what the entity does, besides adding `amount` to its total
//   add       nothing more
//   get       replies with its total, and with padding of the given size
//   keep      keeps the question, and answers it after `ms`
//   pass      passes the question on to another entity
//   tell      sends messages to other entities
//   remind    plans a delayed event for each number in `delays`
//   work      spawns a promise that takes `ms`
//   child     spawns a machine that reports after `ms`, and ends after a promise of `ms`
//   trip      plans a delayed event that throws before the time `until`, and so halts the entity
//   fill      replaces the ballast in its context
//   end       finishes
//   boom      throws
//   overfill  makes a state that no store may take

export const FIRST = 's0';
export const DONE = 'done';

/** Why an entity in that state does not take the event, or null if it does. */
export function refusal(design, state, { type }) {
  if (state === DONE) return 'finished';
  if (design.states[state].on[type] === undefined) return 'no_transition';
  if (type === 'boom') return 'threw';
  if (type === 'overfill') return 'not_storable';
  return null;
}

/** The state to which an event of that type leads, or undefined if the state is not left. */
export function targetOf(design, state, type) {
  const { on, after, invoke } = design.states[state];
  return { ...on, after, invoke }[type]?.target;
}

/** Whether a value of that size may be too large for a message between nodes. */
export function exceedsMessage({ bytes = 0, values = 0 } = {}) {
  return bytes > 1_000_000 || values > 60_000;
}

export function lengthOf({ bytes = 0, values = 0 } = {}) {
  return bytes + values;
}

/** One generation of an entity, from its first event to its removal. A step is `{ number, at }`. */
export class Life {
  state = FIRST;
  total = 0;
  ballast = {};
  /** The events that the entity's own delays and invocations must still produce, by id. */
  owed = new Map();
  /** The answers by the id of the question. The answer to any other question is `undefined`. */
  answers = new Map();
  /** The messages for other entities, in their order. */
  messages = [];
  /** The steps after which the action `mail` has to run. */
  mails = [];
  output;
  #design;

  constructor(design, step) {
    this.#design = design;
    this.#enter(FIRST, step);
  }

  /** Processes an external event for which `refusal` returns null, or an event of `owed`. */
  take(event, step) {
    const { id, type, ms } = event;
    const { number } = step;
    this.owed.delete(id);
    this.total += event.amount ?? 0;
    const answer = { type: 'answer', step: number, total: this.total, size: lengthOf(event.size) };
    switch (type) {
      case 'get':
        this.answers.set(id, answer);
        break;
      case 'keep':
        this.#delay(step, ms, { type: 'release', id: `release ${number}`, question: id });
        break;
      case 'release':
        this.answers.set(event.question, answer);
        break;
      case 'pass':
      case 'tell':
        for (const message of event.messages) this.messages.push({ ...message, cause: step });
        break;
      case 'remind':
        for (const [index, delayMs] of event.delays.entries()) {
          this.#delay(step, delayMs, { type: 'ring', id: `ring ${number} ${index}` });
        }
        break;
      case 'work':
        this.#owe(step, ms, { type: 'result', id: `work ${number}` });
        break;
      case 'child':
        this.#owe(step, ms, { type: 'report', id: `report ${number}` });
        this.#owe(step, 2 * ms, { type: 'result', id: `child ${number}` });
        break;
      case 'trip':
        this.#delay(step, ms, { type: 'fuse', id: `fuse ${number}` });
        break;
      case 'fill':
        this.ballast = event.size;
        break;
    }
    if (type === 'ring' || this.#design.states[this.state].on[type]?.mails) this.mails.push(step);
    const target = targetOf(this.#design, this.state, type);
    if (target !== undefined) this.#enter(target, step);
  }

  #enter(state, step) {
    this.state = state;
    for (const [id, { type }] of this.owed) {
      if (state === DONE || type === 'after' || type === 'invoke') this.owed.delete(id);
    }
    if (state === DONE) {
      this.ballast = {};
      this.output = { type: 'output', step: step.number, total: this.total };
      this.mails.push(step);
      return;
    }
    const { after, invoke } = this.#design.states[state];
    if (after) this.#delay(step, after.ms, { type: 'after', id: `after ${step.number}` });
    if (invoke) this.#owe(step, invoke.ms, { type: 'invoke', id: `invoke ${step.number}` });
  }

  #delay(step, ms, event) {
    this.#owe(step, ms, { ...event, isDelay: true });
  }

  #owe(step, ms, event) {
    this.owed.set(event.id, { ...event, due: step.at + ms });
  }
}
