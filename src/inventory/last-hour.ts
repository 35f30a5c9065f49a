/** The stored entities of a kind that have finished in each of 60 minutes, by final state. */
export interface LastHour {
  /** The start of the first minute, in milliseconds since 1970. */
  readonly from: number;
  /** The number of earliest minutes whose counts may be too low, and why. */
  readonly unknown: { readonly minutes: number; readonly cause: 'retention' | 'bound' } | null;
  /** The states whose counts may be too low because of `forgetSoonerMs`. Absent if none is. */
  readonly forgottenSooner?: readonly string[];
  readonly states: readonly { readonly state: string; readonly counts: readonly number[] }[];
}
