/**
 * The behaviours in which a kind from `defineKind` differs from the deprecated form
 * `entities(cluster, { name, machine, store })`. A kind gets one set when it is defined.
 */
export interface Policies {
  /**
   * The first event for a key. `needs_transition`: it creates the entity only if the machine takes
   * it. `always_creates`: a `send` or a message creates the entity even without a transition, and
   * any event does if the machine finishes as it starts.
   */
  readonly firstEvent: 'needs_transition' | 'always_creates';
  /** An ask to a finished entity fails as `finished`, or resolves to the entity's output. */
  readonly finishedEntity: 'refuses_asks' | 'answers_with_output';
  /**
   * The `replyTo` of an event that a machine keeps whole, in a context, an input or another event.
   * If it is retained, the ask stays open. See `executor/logic/whole-events.ts`.
   */
  readonly keptReplyTo: 'dropped' | 'retained';
  /**
   * A stored delay or invocation that a changed machine has removed, replaced or moved. `halts`:
   * the entity is unreadable until a migration decides. `continues`: the delay is dropped with a
   * warning, and the invocation finishes.
   */
  readonly removedWork: 'halts' | 'continues';
  /** Whether snapshots have `revision`. Released programs may compare whole snapshots. */
  readonly snapshotRevision: 'included' | 'omitted';
}

export const KIND_POLICIES: Policies = {
  firstEvent: 'needs_transition',
  finishedEntity: 'refuses_asks',
  keptReplyTo: 'dropped',
  removedWork: 'halts',
  snapshotRevision: 'included',
};

/** The behaviour of release 66eb89d5, on which programs without `defineKind` rely. */
export const LEGACY_POLICIES: Policies = {
  firstEvent: 'always_creates',
  finishedEntity: 'answers_with_output',
  keptReplyTo: 'retained',
  removedWork: 'continues',
  snapshotRevision: 'omitted',
};
