/** Creates a real `Entity` that has no node around it. */

import { Entity } from '../../../durable/entity/entity.ts';
import { CrashIsolation } from '../../../durable/entity/host/crash-isolation.ts';
import type { EntityHost } from '../../../durable/entity/host/entity-host.ts';
import { IdleCache } from '../../../durable/entity/host/idle-cache.ts';
import type { EntityKind } from '../../../durable/entity/kind/kind.ts';
import { Refusals } from '../../../durable/entity/requests/refusal-cache.ts';
import { Admissions } from '../../../durable/executor/logic/admission.ts';
import type { PermitSource } from '../../../durable/machine/node-permits.ts';
import { RunningAttempts } from '../../../durable/machine/running-attempts.ts';
import { EnvelopeCodec } from '../../../durable/record/envelope.ts';
import type { StoreSession } from '../../../durable/store/entity-store.ts';
import { NO_NODE_ID } from '../../../durable/versions/inert-references.ts';
import type { Clock } from '../../../ports.ts';
import type { Environment } from './environment.ts';
import { START_MS } from './private-clock.ts';

export interface Surroundings {
  readonly clock: Clock;
  readonly store: Pick<StoreSession, 'read' | 'write'>;
  readonly permitSource: PermitSource;
  /** Stands in for random bytes: those of generation ids and of compare-and-swap tags. */
  bytes(length: number): Uint8Array;
  dateRead(): void;
  unloaded(): void;
}

const envelopes = new EnvelopeCodec();
const ignore = () => {};
/** The entity is unloaded whenever it is idle, so the cache has nothing to decide. */
const NO_CACHE = Object.assign(new IdleCache(1), { add: ignore, delete: ignore });
const EMPTY_FUNCTION = /^\(\)\s*=>\s*\{\s*\}$/;

export function loneEntity(
  kind: EntityKind,
  key: string,
  { traits, form, references }: Environment,
  { clock, store, permitSource, bytes, dateRead, unloaded }: Surroundings,
): Entity {
  const random = { bytes, float: () => 0 };
  const host: EntityHost = {
    node: NO_NODE_ID,
    store: new Proxy(store as StoreSession, {
      get: (target, name) => {
        if (name in target) return Reflect.get(target, name);
        throw traits.fallBack(`${kind.name} needs the store's ${String(name)}()`);
      },
    }),
    simulation: { clock, random, planned: ignore },
    observer: {
      dateRead,
      actionHeld: (action) => EMPTY_FUNCTION.test(String(action)) || traits.add('live', kind.name),
    },
    clock,
    random,
    counters: { add: ignore, get: () => 0 },
    form,
    envelopes,
    crashIsolation: new CrashIsolation(),
    attempts: new RunningAttempts(clock),
    idle: NO_CACHE,
    refusals: new Refusals(),
    inventory: null,
    refTo: references.refTo,
    posted: ignore,
    refused: ignore,
    rewound: ignore,
    halted: ignore,
    troubled: ignore,
    attemptFailed: ignore,
    dead: ignore,
  };
  const admissions = new Admissions(clock, {
    permitsOf: (rules, step) => permitSource.of(rules, step, clock, kind.name),
  });
  return new Entity({ kind, key, shard: 0, leaseId: 1, epoch: 1, since: START_MS }, host, {
    admissionsOf: () => admissions,
    admit: () => null,
    // Unload the entity as soon as possible, so that its stored data is its whole state.
    rested: () => true,
    gone: unloaded,
    changed: ignore,
  });
}
