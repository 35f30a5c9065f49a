/**
 * Builds the plan (the preview) of a `reopen`, by comparing the finished entity's record with the
 * record that `reopen` would store.
 */
import type { StateValue } from 'xstate';
import { secretsOfActor } from '../../../redaction/quoted-secrets.ts';
import { isSecretName, shown } from '../../../redaction/redaction.ts';
import type { ReopenRisk } from '../../executor/reopening/risks.ts';
import type { EntityRecord, StoredActor } from '../../record/entity-record.ts';
import { eventHash } from '../../record/event-hash.ts';
import { type Difference, differencesOf } from '../repair/value-differences.ts';
import type { EntityParts } from '../state/entity-parts.ts';

/**
 * What `reopen` would do. Its values are shortened and redacted for display. Actions can also spawn
 * steps or send messages, which the plan cannot list.
 */
export interface ReopenPlan {
  /**
   * A hash of this plan and of how and when the entity finished. `reopen` is applied only if that
   * hash is unchanged.
   */
  readonly stamp: string;
  /** The state after all `always` transitions. */
  readonly state: StateValue;
  /**
   * The changes to the context. For a sequence, they include the results that reopening discards.
   */
  readonly differences: readonly Difference[];
  /** The invocations that start at once. `id` is the path, and `key` the idempotency key. */
  readonly invocations: readonly {
    readonly id: string;
    readonly key: string;
    readonly input: unknown;
  }[];
  /** The next deadline, in milliseconds since 1970. Null without one. */
  readonly due: number | null;
  readonly risks: readonly ReopenRisk[];
}

export function planOf(
  before: EntityRecord,
  after: EntityRecord,
  risks: readonly ReopenRisk[],
  { record, host, assignment }: EntityParts,
): ReopenPlan {
  const isSecret = host.inventory?.isSecret ?? isSecretName;
  const secrets = secretsOfActor(after.root, isSecret);
  const invocationsOf = ({ children = {} }: StoredActor, path: string): ReopenPlan['invocations'] =>
    Object.entries(children).flatMap(([id, { snapshot }]) => {
      const { status, key, input } = snapshot;
      if (status !== 'active') return [];
      if (key === undefined) return invocationsOf(snapshot, `${path}${id}/`);
      return { id: path + id, key, input: shown(input, isSecret, secrets) };
    });
  const state = after.root.value as StateValue;
  // The record's bytes cannot serve as the stamp, since a write that drops old replies changes
  // them.
  const ending = [before.life, before.counter, record.envelope?.since, assignment.kind.version];
  return {
    stamp: eventHash({ ending, state, risks }, host.form.outside),
    state,
    differences: differencesOf(isSecret, false)('context', before.root.context, after.root.context),
    invocations: invocationsOf(after.root, ''),
    due: after.delays[0]?.due ?? null,
    risks,
  };
}
