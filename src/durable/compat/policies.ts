/**
 * The behaviours that differ between the two ways to define a kind: `defineKind`, and the
 * deprecated `entities(cluster, { name, machine, store })`. Each kind gets either `KIND_POLICIES`
 * or `LEGACY_POLICIES` when it is defined.
 */
export interface Policies {
  /**
   * What happens when an event arrives for a key that has no entity yet.
   * - `needs_transition`: the entity is created only if the machine has a transition for the event.
   * - `always_creates`: a `send` or a message creates the entity even without a transition. If the
   *   machine finishes as soon as it starts, an `ask` also creates the entity.
   */
  readonly firstEvent: 'needs_transition' | 'always_creates';
  /**
   * What an ask to a finished entity gets: a failure with the reason `finished`, or the entity's
   * output.
   */
  readonly finishedEntity: 'refuses_asks' | 'answers_with_output';
  /**
   * What happens to an event's `replyTo` when the machine stores the whole event in a context, an
   * input or another event. See `executor/logic/whole-events.ts`.
   * - `dropped`: the stored copy loses its `replyTo`, so it does not keep the ask open.
   * - `retained`: the copy keeps its `replyTo`, and the ask stays open.
   */
  readonly keptReplyTo: 'dropped' | 'retained';
  /**
   * What happens to a stored delay or invocation that a new version of the machine has removed,
   * replaced or moved.
   * - `halts`: the entity stops as `unreadable` until a migration handles the change.
   * - `continues`: the delay is dropped with a warning, and the invocation runs to its end.
   */
  readonly removedWork: 'halts' | 'continues';
  /**
   * Whether snapshots have the field `revision`. The deprecated form omits it, because existing
   * programs may compare whole snapshots.
   */
  readonly snapshotRevision: 'included' | 'omitted';
}

export const KIND_POLICIES: Policies = {
  firstEvent: 'needs_transition',
  finishedEntity: 'refuses_asks',
  keptReplyTo: 'dropped',
  removedWork: 'halts',
  snapshotRevision: 'included',
};

/**
 * The policies of the deprecated form without `defineKind`. They preserve the behaviour of
 * release 0.1.0-b, on which existing programs rely.
 */
export const LEGACY_POLICIES: Policies = {
  firstEvent: 'always_creates',
  finishedEntity: 'answers_with_output',
  keptReplyTo: 'retained',
  removedWork: 'continues',
  snapshotRevision: 'omitted',
};
