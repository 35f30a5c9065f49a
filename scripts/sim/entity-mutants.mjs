// Known mistakes in the code of entities: ways to own shards and to run machines that look right.
import { edit } from './bundle.mjs';

const TABLES = 'src/durable/store/memory/memory-tables.ts';
const SESSION = 'src/durable/store/memory/memory-session.ts';
const RECORD = 'src/durable/entity/stored-entity.ts';
const DISPATCHER = 'src/durable/entity/dispatcher.ts';
const REACH = 'src/durable/ownership/reach-watch.ts';
const SCOPE = 'src/durable/executor/logic/holding-scope.ts';
const ACTORS = 'src/durable/executor/entity-actors.ts';

const MAY_WRITE = 'if (!this.#owns(request) || tag !== request.was) return false;';

/** The owner is judged when a write leaves. Until it arrives, the shard may have another owner. */
const UNLOCKED_WRITES = edit(
  SESSION,
  "return this.run('write', (tables) => tables.write(storable), timeoutForSizeMs(bytes, rows));",
  `const { isMine } = this.#tables.read({ ...storable, was: null, once: [] });
   return this.run('write', (tables) => isMine && tables.write(storable));`,
);

/** A node answers from the last record that it has written, if `trust` holds. */
const memoryReads = (trust) => [
  edit(
    RECORD,
    'export class StoredEntity {',
    `const memories = new WeakMap();
     const memoryOf = (host) => {
       if (!memories.has(host)) memories.set(host, new Map());
       return memories.get(host);
     };
     export class StoredEntity {
       get #memoryKey() {
         const { kind, key, epoch } = this.#assignment;
         return [kind.name, key, epoch].join();
       }`,
  ),
  edit(
    RECORD,
    'const tag = this.#nextTag();',
    'const tag = this.#nextTag(); memoryOf(this.#host).delete(this.#memoryKey);',
  ),
  edit(
    RECORD,
    'this.#adopt(tag, row, envelope);',
    'this.#adopt(tag, row, envelope); memoryOf(this.#host).set(this.#memoryKey, { tag, row });',
  ),
  edit(
    RECORD,
    'const found = await store.read({',
    `const kept = memoryOf(this.#host).get(this.#memoryKey);
     if (kept && once.length === 0 && inbox === 0 && (${trust})) {
       const { body, due, columns } = kept.row;
       return { tag: kept.tag, body, columns: { ...columns, due }, once: [], inbox: [] };
     }
     const found = await store.read({`,
  ),
];

/** A confirmed renewal allows reads from memory for as long as others wait for a silent node. */
const leasedReads = (begin, isValid) => [
  edit(
    REACH,
    'this.#confirmedAtMs = sentAtMs;',
    `this.#confirmedAtMs = sentAtMs; const clock = this.#clock; ${begin}`,
  ),
  ...memoryReads(`((clock) => ${isValid})(this.#host.clock)`),
];

/**
 * One more way is planted in test/durable/ownership/mistakes.test.ts: reads that confirm the owner,
 * and not the tag. They are wrong when a write has read the owner, and changes its record later.
 * The simulated store does both at one moment, so no run could show the mistake.
 */
const OWNERSHIP = [
  {
    name: 'owners: judged when a write leaves, and writes have no tag',
    edits: [edit(TABLES, MAY_WRITE, ''), UNLOCKED_WRITES],
  },
  {
    name: 'owners: judged with the write, which has no tag',
    edits: [edit(TABLES, MAY_WRITE, 'if (!this.#owns(request)) return false;')],
  },
  {
    name: 'owners: marked in the record by each load, and writes have no tag',
    edits: [
      edit(
        TABLES,
        'readonly #shards = new ByKind<number, ShardState>();',
        'readonly #shards = new ByKind<number, ShardState>(); readonly #marks = new Map();',
      ),
      edit(
        TABLES,
        'const answers = this.#once.get(idOf(kind, key));',
        `const answers = this.#once.get(idOf(kind, key));
         if (was === null && this.#owns(request)) this.#marks.set(idOf(kind, key), request.life);`,
      ),
      edit(
        TABLES,
        MAY_WRITE,
        'if (this.#marks.get(idOf(kind, key)) !== request.life) return false;',
      ),
    ],
  },
  {
    name: 'owners: the store does not look at them, only at tags',
    edits: [
      edit(
        TABLES,
        'return this.#shards.get(kind, shard)?.life === life;',
        'return this.#shards.get(kind, shard) !== undefined || life !== null;',
      ),
    ],
  },
  {
    name: 'owners: a node asks the first owner of a shard for ever',
    edits: [
      edit(
        'src/durable/routing/routes.ts',
        'if ((routes.get(shard)?.epoch ?? -1) <= epoch)',
        'if (!routes.has(shard))',
      ),
    ],
  },
  { name: 'reads: answered from memory', edits: memoryReads('true') },
  {
    name: 'reads: allowed by a lease that the date measures',
    edits: leasedReads(
      'clock.lease = clock.wallNow() - (clock.now() - sentAtMs);',
      'clock.wallNow() - clock.lease < 4_000',
    ),
  },
  {
    name: 'reads: allowed by a lease that begins with the reply',
    edits: leasedReads('clock.lease = clock.now();', 'clock.now() - clock.lease < 4_000'),
  },
  {
    name: 'reads: allowed by a lease that stands still with the process',
    edits: [
      edit(
        REACH,
        'stop(): void {\n    this.#alarm.stop();',
        'stop(): void {\n this.#alarm.stop(); this.#clock.clearTimeout(this.#clock.tick);',
      ),
      ...leasedReads(
        `clock.lease = 40;
       const tick = () => {
         clock.lease -= 1;
         if (clock.lease > 0) clock.tick = clock.setTimeout(tick, 100);
       };
       clock.clearTimeout(clock.tick);
       clock.tick = clock.setTimeout(tick, 100);`,
        'clock.lease > 0',
      ),
    ],
  },
  {
    name: 'lives: after an outage, all others count as silent',
    edits: [
      edit('src/durable/ownership/timing.ts', 'gapMs: 1_500,', 'gapMs: Number.POSITIVE_INFINITY,'),
    ],
  },
  {
    name: 'lives: ended although they have renewed meanwhile',
    edits: [
      edit(
        TABLES,
        'if (row !== undefined && beat !== null && row.beat !== beat) return false;',
        '',
      ),
    ],
  },
  {
    name: 'lives: ended by the date of the store',
    edits: [
      edit(
        SESSION,
        'async close(): Promise<void> {',
        `renew(life) {
           return this.run('renew', (tables) => {
             tables.expire(life, this.#server.clock.wallNow());
             return tables.renew(life);
           });
         }
         async close(): Promise<void> {`,
      ),
      edit(
        TABLES,
        'renew(life: LeaseId): Renewal {',
        `readonly #dates = new Map();
         expire(own, now) {
           this.#dates.set(own, now);
           for (const { life, beat } of [...this.#leases.values()]) {
             if (now - (this.#dates.get(life) ?? now) > 4_000) this.end(life, beat);
           }
         }
         renew(life: LeaseId): Renewal {`,
      ),
    ],
  },
];

/** XState's own ways to send, in `HoldingScope`. */
const SENT =
  'return isOutside(to) ? () => this.#defer(() => host.sendOut(self, to, event)) : exec;';
const sentLater = (run) =>
  `if (isOutside(to)) return () => this.#defer(() => host.sendOut(self, to, event));
   return () => host.hold({ self, step: null, kind: 'other', run: ${run}, store: () => null });`;

const MACHINES = [
  {
    name: 'machines: messages between actors wait for the write, and for the next event',
    edits: [edit(SCOPE, SENT, sentLater('() => exec(info, params)'))],
  },
  {
    name: 'machines: messages between actors wait for the write, and are lost in a crash',
    edits: [edit(SCOPE, SENT, sentLater('() => self.system._relay(self, to, event)'))],
  },
  {
    name: 'machines: children start after the write, and never after a crash',
    edits: [
      edit(
        SCOPE,
        "if (exec === undefined || type.startsWith('xstate.')) return exec;",
        `if (type === 'xstate.spawnChild') {
           const run = () => params.actorRef.start();
           return () => host.hold({ self, step: null, kind: 'other', run, store: () => null });
         }
         if (exec === undefined || type.startsWith('xstate.')) return exec;`,
      ),
    ],
  },
  {
    name: 'machines: a stopped promise still answers, in place of the next one',
    edits: [
      edit(
        SCOPE,
        "if (exec === undefined || type.startsWith('xstate.')) return exec;",
        `if (type === 'xstate.stopChild') {
           const run = () => params?._stop();
           return () => host.hold({ self, step: null, kind: 'other', run, store: () => null });
         }
         if (exec === undefined || type.startsWith('xstate.')) return exec;`,
      ),
    ],
  },
  {
    name: 'machines: computed by the pure function of XState',
    edits: [
      edit(
        'src/durable/executor/logic/machine-logic.ts',
        'export interface Kind {',
        "import { transition } from 'xstate'; export interface Kind {",
      ),
      edit(
        'src/durable/executor/logic/machine-logic.ts',
        'logic.transition(snapshot, event, inside)',
        `(() => {
           const [next, actions] = transition(logic, snapshot, event);
           for (const action of actions) inside.actionExecutor(action);
           return next;
         })()`,
      ),
    ],
  },
  {
    name: 'machines: actions run before the write',
    edits: [edit(ACTORS, 'this.effects.hold(effect);', 'effect.run();')],
  },
  {
    name: 'machines: delays are not restored',
    edits: [edit(ACTORS, 'this.delays.restore(restoredDelays(stored.delays, tree));', '')],
  },
  {
    name: 'machines: keys of effects begin anew with each process',
    edits: [edit(ACTORS, 'this.#counter = stored?.counter ?? 0;', 'this.#counter = 0;')],
  },
  {
    name: 'machines: a repeated event runs again',
    edits: [edit(DISPATCHER, 'id === null ? null : this.#earlierRunOf(id);', 'null;')],
  },
  {
    name: 'machines: the answer to a kept question leaves before its write',
    edits: [
      edit(
        'src/durable/entity/runner.ts',
        'this.#computed = null;',
        `this.#computed = null;
         for (const { ask, reply } of written?.answered ?? []) {
           queue.answer(ask.id, { type: 'answer', value: reply.answer.value });
         }`,
      ),
    ],
  },
];

const WRITES = [
  {
    name: 'writes: messages for other entities are not inserted into the inbox',
    edits: [edit(RECORD, 'sent: sent ?? [],', 'sent: [],')],
  },
  {
    name: 'writes: messages that have run stay in the inbox',
    edits: [edit(RECORD, 'ran: ran ?? [],', 'ran: [],')],
  },
  {
    name: 'writes: one without a reply counts as stored',
    edits: [edit(RECORD, 'if (!isStored) throw error;', '')],
  },
  {
    name: 'writes: no fence after a lost reply',
    edits: [
      edit(
        RECORD,
        'if (found === fence || (await this.#send(fence, row, { once: [] }))) break;',
        'return false;',
      ),
    ],
  },
];

export const ENTITY_MUTANTS = [...OWNERSHIP, ...MACHINES, ...WRITES].map(({ name, edits }) => ({
  name: `entities, ${name}`,
  edits,
  entities: true,
}));
