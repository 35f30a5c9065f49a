/** An operator's changes to a halted or unreadable entity, which `repair/plan.ts` applies. */
export interface Repair {
  /** Changes to the context. Objects are merged, and any other value replaces the current one. */
  readonly changes: Readonly<Record<string, unknown>>;
  /**
   * Changes to the inputs of unfinished invocations, keyed by their names in the plan. They are
   * merged like `changes`.
   */
  readonly inputs: Readonly<Record<string, unknown>>;
  /** The names of the invocations that get a new idempotency key. */
  readonly newKeys: readonly string[];
  /**
   * The hash of the entity's record, copied from the plan (the preview of the repair) that the
   * operator has seen. The repair is applied only if the record still has this hash. Null requests
   * a plan, and changes nothing.
   */
  readonly stamp: string | null;
  /** If true, the plan does not redact secret fields. */
  readonly reveals?: boolean;
  readonly by: string | null;
}
