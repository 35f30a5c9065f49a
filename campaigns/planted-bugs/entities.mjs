// Planted bugs in entities: plausible but wrong ways to own shards, run machines and store state.
import { edit } from '../../harness/bundle.mjs';

const TABLES = 'src/durable/store/memory/memory-tables.ts';
const SESSION = 'src/durable/store/memory/memory-session.ts';
const RECORD = 'src/durable/entity/storage/stored-entity.ts';
const DISPATCHER = 'src/durable/entity/batch/dispatcher.ts';
const REACH = 'src/durable/ownership/reach-watch.ts';
const SCOPE = 'src/durable/executor/logic/holding-scope.ts';
const ACTORS = 'src/durable/executor/entity-actors.ts';

const MAY_WRITE = 'if (!this.#owns(request) || tag !== request.was) return false;';

/** Checks ownership before sending a write. The shard may change owner before the write arrives. */
const UNLOCKED_WRITES = edit(
  SESSION,
  "return this.run('write', (tables) => tables.write(storable), timeoutForSizeMs(bytes, rows));",
  `const { isMine } = this.#tables.read({ ...storable, was: null, once: [] });
   return this.run('write', (tables) => isMine && tables.write(storable));`,
);

/** Serves reads from a cache of the last record written, while the expression `trust` is true. */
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
     if (kept && once.length === 0 && inbox <= 1 && (${trust})) {
       const { body, due, columns } = kept.row;
       return { tag: kept.tag, body, columns: { ...columns, due }, once: [], inbox: [] };
     }
     const found = await store.read({`,
  ),
];

/** Allows cached reads after each confirmed lease renewal, until the lease appears to expire. */
const leasedReads = (begin, isValid) => [
  edit(
    REACH,
    'this.#confirmedAtMs = sentAtMs;',
    `this.#confirmedAtMs = sentAtMs; const clock = this.#clock; ${begin}`,
  ),
  ...memoryReads(`((clock) => ${isValid})(this.#host.clock)`),
];

/**
 * One more bug is planted in test/durable/ownership/mistakes.test.ts: reads that check the owner
 * but not the compare-and-swap tag. They return stale state if a former owner's write passes its
 * ownership check and updates the record later. The simulated store does both atomically, so no
 * simulation could find that bug.
 */
const OWNERSHIP = [
  {
    name: 'ownership: checked before the write is sent, with no compare-and-swap',
    edits: [edit(TABLES, MAY_WRITE, ''), UNLOCKED_WRITES],
  },
  {
    name: 'ownership: checked atomically with the write, with no compare-and-swap',
    edits: [edit(TABLES, MAY_WRITE, 'if (!this.#owns(request)) return false;')],
  },
  {
    name: 'ownership: claimed per record on each load, with no compare-and-swap',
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
    name: 'ownership: the store ignores it and relies on compare-and-swap alone',
    edits: [
      edit(
        TABLES,
        'return this.#shards.get(kind, shard)?.life === life;',
        'return this.#shards.get(kind, shard) !== undefined || life !== null;',
      ),
    ],
  },
  {
    name: 'ownership: the cached route to a shard ignores later owners',
    // A redirect corrects the route, so this bug only delays a request.
    test: {
      file: 'test/durable/routing/routes.test.ts',
      title: 'the route to a shard follows the owner with the highest epoch',
    },
    edits: [
      edit(
        'src/durable/routing/routes.ts',
        'if ((routes.get(shard)?.epoch ?? -1) <= epoch)',
        'if (!routes.has(shard))',
      ),
    ],
  },
  { name: 'reads: served from a cache without checking the store', edits: memoryReads('true') },
  {
    name: 'reads: served from a cache under a lease timed by the wall clock',
    edits: leasedReads(
      'clock.lease = clock.wallNow() - (clock.now() - sentAtMs);',
      'clock.wallNow() - clock.lease < 4_000',
    ),
  },
  {
    name: 'reads: served from a cache under a lease timed from the renewal reply',
    edits: leasedReads('clock.lease = clock.now();', 'clock.now() - clock.lease < 4_000'),
  },
  {
    name: 'reads: served from a cache under a lease that ignores process pauses',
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
    name: 'leases: a store outage counts towards the expiry of other leases',
    edits: [
      edit('src/durable/ownership/timing.ts', 'gapMs: 1_500,', 'gapMs: Number.POSITIVE_INFINITY,'),
    ],
  },
  {
    name: 'leases: a lease is revoked although it was renewed in the meantime',
    edits: [
      edit(
        TABLES,
        'if (row !== undefined && beat !== null && row.beat !== beat) return false;',
        '',
      ),
    ],
  },
  {
    name: 'leases: expiry is decided by the wall clock of the store',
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

/** The line of `HoldingScope` that handles XState's built-in send actions. */
const SENT =
  'return isOutside(to) ? () => this.#defer(() => host.sendOut(self, to, event)) : exec;';
const sentLater = (run) =>
  `if (isOutside(to)) return () => this.#defer(() => host.sendOut(self, to, event));
   return () => host.hold({ self, step: null, kind: 'other', run: ${run}, store: () => null });`;

const MACHINES = [
  {
    name: 'machines: internal messages wait for the commit and then the next event',
    edits: [edit(SCOPE, SENT, sentLater('() => exec(info, params)'))],
  },
  {
    name: 'machines: internal messages are sent after the commit and lost in a crash',
    edits: [edit(SCOPE, SENT, sentLater('() => self.system._relay(self, to, event)'))],
  },
  {
    name: 'machines: child actors start after the commit, and never after a crash',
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
    name: 'machines: the result of a stopped promise is taken for that of the next',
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
    name: 'machines: transitions are computed by the pure transition() of XState',
    edits: [
      edit(
        'src/durable/executor/logic/machine-logic.ts',
        'export interface Kind {',
        "import { transition } from 'xstate'; export interface Kind {",
      ),
      edit(
        'src/durable/executor/logic/machine-logic.ts',
        'ruled.transition(snapshot, event, inside)',
        `(() => {
           const [next, actions] = transition(logic, snapshot, event);
           for (const action of actions) inside.actionExecutor(action);
           return next;
         })()`,
      ),
    ],
  },
  {
    name: 'machines: side effects run before the commit',
    edits: [edit(ACTORS, 'this.effects.hold(effect, this.tracing.work);', 'effect.run();')],
  },
  {
    name: 'machines: timers are not restored when an entity is loaded',
    edits: [edit(ACTORS, 'this.delays.restore(restoredDelays(stored.delays, tree));', '')],
  },
  {
    name: 'machines: the counter for idempotency keys restarts on each load',
    edits: [edit(ACTORS, 'this.#counter = stored?.counter ?? 0;', 'this.#counter = 0;')],
  },
  {
    name: 'machines: a retried event is not deduplicated',
    edits: [edit(DISPATCHER, 'id === null ? null : this.#earlierRunOf(id);', 'null;')],
  },
  {
    name: 'machines: the reply to a pending request is sent before the commit',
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
    edits: [edit(RECORD, 'sent: rows.sent ?? NONE,', 'sent: [],')],
  },
  {
    name: 'writes: processed messages are not deleted from the inbox',
    edits: [edit(RECORD, 'ran: parts.ran ?? NONE,', 'ran: [],')],
  },
  {
    name: 'writes: a failed write whose reply was lost is treated as committed',
    edits: [edit(RECORD, 'if (!isStored) throw error;', '')],
  },
  {
    name: 'writes: a write with an unknown outcome is not fenced and may commit late',
    // This bug needs a test. Callers in the simulation wait long enough for their event to be
    // retried, and that retry also fences the late write.
    test: {
      file: 'test/durable/entities/slow-writes.test.ts',
      title: 'a write that reaches the store after the node has timed it out changes nothing',
    },
    edits: [
      edit(
        RECORD,
        'if (found === fence || (await this.#send(fence, row, NO_PARTS, { once: [] }))) break;',
        'return false;',
      ),
    ],
  },
];

export const ENTITY_MUTANTS = [...OWNERSHIP, ...MACHINES, ...WRITES].map((mutant) => ({
  ...mutant,
  name: `entities, ${mutant.name}`,
  entities: true,
}));
