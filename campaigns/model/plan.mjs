// Draws the plan of one seed: nodes, designs of machines, calls and faults. A plan is plain data.
// It has a few phases, called acts. An act begins with a few scenes (groups of related calls)
// within some seconds, and most acts have faults, which strike within milliseconds of a call. The
// rest of an act is quiet.
import { DONE } from './model.mjs';

const FIRST_ACT_MS = 5_000;
const ACT_MS = 65_000;
/** The longest delay of any entity. After this much inactivity, nothing more may happen. */
export const LONGEST_DELAY_MS = 45_000;
/**
 * The most node deaths in a plan. An entity whose node dies about six times in a row is halted as
 * the suspected cause, which no plan should provoke.
 */
const MAX_DEATHS = 5;

/** The types of events, each as often as its share in ordinary calls. See model.mjs. */
const COMMON = 'add add add get get get tell tell keep pass remind work child boom'.split(' ');
const TYPES = [...new Set(COMMON), 'trip', 'overfill'];
/**
 * The faults of one process, of which a node has one at a time. To other nodes, these first four
 * look like its death.
 */
const DEATHS = ['kill', 'power', 'freeze', 'storeCut'];
const OF_PROCESS = [...DEATHS, 'deploy', 'handOver'];
const OTHERS = ['reset', 'cut', 'slow', 'outage', 'lostReply', 'lostReply', 'badStore'];

export function planOf(random) {
  const draw = new Draw(random);
  const nodes = times(draw.pick([1, 2, 2, 3, 3]), (index) => `n${index + 1}`);
  const designs = times(draw.whole(2, 3), (index) => designOf(draw, index, nodes));
  const acts = draw.whole(1, 3);
  const script = new Script(draw, nodes, designs);
  for (let act = 0; act < acts; act += 1) script.addAct(act);
  const { calls, faults } = script;
  calls.sort((a, b) => a.at - b.at);
  return { nodes, designs, calls, faults, endsAt: FIRST_ACT_MS + acts * ACT_MS };
}

function designOf(draw, index, nodes) {
  const names = times(draw.whole(1, 4), (at) => `s${at}`);
  const stateOf = (at) => {
    const rule = () => ({
      target: draw.chance(0.2) ? draw.pick(names) : undefined,
      mails: draw.chance(0.2),
    });
    const rules = TYPES.filter(() => draw.chance(0.93)).map((type) => [type, rule()]);
    // Delays and promises lead to later states only, so that every entity eventually becomes idle.
    const later = names.slice(at + 1);
    const own = (spans) =>
      later.length > 0 && draw.chance(0.4)
        ? { ms: draw.pick(spans), target: draw.pick(later) }
        : undefined;
    return {
      on: { ...Object.fromEntries(rules), fill: {}, end: { target: DONE } },
      after: own([1, 20, 900, 30_000]),
      invoke: own([0, 3, 400]),
    };
  };
  const some = nodes.filter(() => draw.chance(0.6));
  return {
    name: 'abc'[index],
    states: Object.fromEntries(names.map((name, at) => [name, stateOf(at)])),
    hasOwnStore: index > 0 && draw.chance(0.35),
    servedBy: some.length > 0 && draw.chance(0.5) ? some : nodes,
    idleMs: draw.pick([1, 1, 30, 2_000, 60_000, 3_600_000]),
    forgetAfterMs: draw.pick([undefined, undefined, 1, 5_000]),
  };
}

/** Each scene adds calls to a script, beginning at its present time. */
const SCENES = {
  chatter(script, draw) {
    const entities = times(draw.whole(1, 3), () => script.entity());
    for (let left = draw.whole(5, 40); left > 0; left -= 1) {
      const entity = draw.pick(entities);
      if (draw.chance(0.12)) script.call(draw.pick(['snapshot', 'snapshot', 'retry']), entity);
      else script.offer(entity, script.event(draw.chance(0.01) ? 'end' : draw.pick(COMMON)));
      script.pause();
    }
  },
  relay(script, draw) {
    const [from, to, node] = [script.entity(), script.entity(), script.node()];
    for (let left = draw.whole(3, 12); left > 0; left -= 1) {
      const types = times(draw.whole(1, 6), () => draw.pick(['add', 'add', 'add', ...COMMON]));
      script.offer(from, script.tell(to, types), node);
      script.pause();
      script.offer(to, script.event(draw.pick(['boom', 'boom', 'add'])));
      script.pause();
    }
  },
  forget(script, draw) {
    const [entity, node] = [script.entity(), script.node()];
    for (let left = draw.whole(4, 14); left > 0; left -= 1) {
      const caller = draw.chance(0.7) ? node : script.node();
      if (draw.chance(0.25)) script.call('forget', entity, { node: caller });
      else if (draw.float() < 0.25) script.offer(script.entity(), script.tell(entity, ['get']));
      else script.offer(entity, script.event(draw.pick(COMMON)), caller);
      script.pause();
    }
  },
  finish(script, draw) {
    const entity = script.entity();
    for (const type of ['keep', 'work', 'end', 'get', 'add']) {
      if (draw.chance(0.5)) script.offer(entity, script.event(type));
      else script.offer(script.entity(), script.tell(entity, [type]));
      script.pause();
    }
  },
  halt(script, draw) {
    const [entity, node] = [script.entity(), script.node()];
    const until = script.at + draw.pick([500, 8_000, 50_000]);
    script.offer(entity, script.tell(script.entity(), [draw.pick(['add', 'end'])]), node);
    script.offer(entity, script.event('trip', { ms: draw.pick([1, 20, 300]), until }), node);
    for (let left = draw.whole(0, 8); left > 0; left -= 1) {
      script.pause();
      script.offer(script.entity(), script.tell(entity, [draw.pick(COMMON)]));
      script.offer(entity, script.event(draw.pick(COMMON)));
    }
    if (draw.chance(0.3)) script.call('retry', entity);
    script.call('retry', entity, { node, at: until });
    script.call('ask', entity, { node, at: until, event: script.event('get') });
  },
  watch(script, draw) {
    const entity = script.entity();
    for (let left = draw.pick([1, 3, 100]); left > 0; left -= 1) script.call('watch', entity);
    script.offer(entity, script.event('fill', { size: { bytes: draw.pick([10, 100_000]) } }));
    script.pause();
    script.offer(entity, script.event('add'));
  },
  burst(script, draw) {
    const [entity, node] = [script.entity(), script.node()];
    const how = draw.pick(['ask', 'send']);
    const count = script.crowd(how === 'ask' ? 3_000 : 10_000);
    const size = count > 300 ? {} : draw.pick([{}, { values: 700 }, { bytes: 100_000 }]);
    const types = draw.pick([['add'], ['get'], ['add', 'get']]);
    for (let left = count; left > 0; left -= 1) {
      const type = draw.chance(5 / count) ? 'boom' : draw.pick(types);
      script.call(how, entity, { node, event: script.event(type, { size }) });
    }
  },
  senders(script, draw) {
    const [to, { name }, node] = [script.entity(), draw.pick(script.designs), script.node()];
    for (let left = script.crowd(10_000); left > 0; left -= 1) {
      const event = script.tell(to, ['add']);
      script.call('send', `${name}/sender-${event.id}`, { node, event });
    }
  },
  mailing(script, draw) {
    const [from, to] = [script.entity(), script.entity()];
    for (let left = draw.whole(1, 4); left > 0; left -= 1) {
      const types = times(draw.pick([50, 500]), () => 'add');
      script.offer(from, script.tell(to, types));
      script.pause();
    }
  },
  reminders(script, draw) {
    const [firstMs, gapMs] = [draw.pick([5, 2_000, 30_000]), draw.pick([0, 3, 50])];
    const delays = times(draw.pick([20, 300]), (index) => firstMs + index * gapMs);
    script.offer(script.entity(), script.event('remind', { delays }));
  },
  large(script, draw) {
    const entity = `${draw.pick(script.designs).name}/large`;
    const sizes = [
      { bytes: 900_000 },
      { bytes: 1_200_000 },
      { values: 59_000 },
      { values: 70_000 },
    ];
    const size = draw.pick([...sizes, { bytes: 16_000_000 }, { values: 300_000 }]);
    const events = [
      script.event('fill', { size }),
      script.event('get', { size: draw.pick(sizes) }),
      script.event(draw.pick(['overfill', 'add'])),
      script.event(draw.pick(COMMON)),
    ];
    for (const event of events) {
      if (draw.chance(0.8)) script.offer(entity, event);
      else
        script.offer(script.entity(), script.event('tell', { messages: [{ to: entity, event }] }));
      script.pause();
    }
    script.call('snapshot', entity);
  },
};
const ORDINARY = ['chatter', 'chatter', 'relay', 'relay', 'forget', 'forget', 'finish', 'halt'];
const HEAVY = ['watch', 'burst', 'burst', 'senders', 'mailing', 'reminders', 'large'];

class Script {
  calls = [];
  faults = [];
  designs;
  at = 0;
  #draw;
  #nodes;
  #act = 0;
  #events = 0;

  constructor(draw, nodes, designs) {
    this.#draw = draw;
    this.#nodes = nodes;
    this.designs = designs;
  }

  addAct(act) {
    const draw = this.#draw;
    this.#act = act;
    const moments = [];
    for (let left = draw.whole(2, 5); left > 0; left -= 1) {
      const first = this.calls.length;
      this.at = FIRST_ACT_MS + act * ACT_MS + draw.pick([0, 1, 500, 3_000]);
      SCENES[draw.pick(draw.chance(0.25) ? HEAVY : ORDINARY)](this, draw);
      const calls = this.calls.slice(first).filter(({ at }) => at <= this.at);
      moments.push(calls.map(({ at }) => at));
    }
    const struck = new Set();
    for (let left = draw.pick([0, 1, 2, 3, 5]); left > 0; left -= 1) {
      const type = draw.pick([...OF_PROCESS, ...OTHERS]);
      const node = this.node();
      const deaths = this.faults.filter((fault) => DEATHS.includes(fault.type)).length;
      if (DEATHS.includes(type) && deaths === MAX_DEATHS) continue;
      if (OF_PROCESS.includes(type) && struck.has(node)) continue;
      if (OF_PROCESS.includes(type)) struck.add(node);
      this.faults.push({
        type,
        node,
        others: this.#nodes.filter((other) => other !== node),
        kind: draw.pick(this.designs).name,
        isOneWay: draw.chance(0.5),
        at: draw.pick(draw.pick(moments)) + draw.pick([-400, 4, 4, 4, 12, 100]) * draw.float(),
        forMs: draw.pick([50, 1_500, 7_000, 15_000]),
      });
    }
  }

  node() {
    return this.#draw.pick(this.#nodes);
  }

  /** An act shares half of its keys with the act before it. */
  entity() {
    return `${this.#draw.pick(this.designs).name}/k${this.#act + this.#draw.whole(0, 1)}`;
  }

  crowd(most) {
    return this.#draw.chance(0.05) ? most : this.#draw.pick([100, 100, 300, 300, 1_000, 2_000]);
  }

  pause() {
    this.at += this.#draw.pick([0, 0, 0, 1, 1, 3, 10, 300]) * this.#draw.float();
  }

  call(how, entity, more = {}) {
    this.calls.push({ at: this.at, node: this.node(), how, entity, ...more });
  }

  /** Sends or asks. Any node may repeat an ask with `once`, or use its id for another event. */
  offer(entity, event, node = this.node()) {
    const draw = this.#draw;
    if (draw.chance(0.75)) return this.call(draw.pick(['ask', 'send']), entity, { node, event });
    const once = event.id;
    this.call('ask', entity, { node, event, once });
    for (let left = draw.whole(0, 2); left > 0; left -= 1) {
      const at = this.at + draw.pick([0, 2, 400, 12_000]);
      this.call('ask', entity, { at, once, event: draw.chance(0.1) ? this.event('add') : event });
    }
  }

  tell(to, types) {
    const messages = types.map((type) => ({ to, event: this.event(type) }));
    return this.event('tell', { messages });
  }

  event(type, fields = this.#fieldsOf(type)) {
    this.#events += 1;
    return { type, id: `e${this.#events}`, amount: this.#draw.whole(1, 99), ...fields };
  }

  #fieldsOf(type) {
    const draw = this.#draw;
    const message = (types) => ({ to: this.entity(), event: this.event(draw.pick(types)) });
    switch (type) {
      case 'tell':
        return { messages: times(draw.whole(1, 3), () => message(COMMON)) };
      case 'pass':
        return { messages: [message(['get', 'get', 'add', 'keep', 'pass', 'boom'])] };
      case 'keep':
        return { ms: draw.pick([1, 40, 2_500, 25_000]) };
      case 'remind':
        return { delays: times(draw.whole(1, 3), () => draw.pick([0, 9, 800, LONGEST_DELAY_MS])) };
      case 'work':
      case 'child':
        return { ms: draw.pick([0, 2, 60, 2_000]) };
      default:
        return {};
    }
  }
}

class Draw {
  #random;

  constructor(random) {
    this.#random = random;
  }

  float() {
    return this.#random.float();
  }

  chance(share) {
    return this.float() < share;
  }

  whole(min, max) {
    return min + Math.floor(this.float() * (max - min + 1));
  }

  pick(list) {
    return list[this.whole(0, list.length - 1)];
  }
}

function times(length, make) {
  return Array.from({ length }, (_, index) => make(index));
}
