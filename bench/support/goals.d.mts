export declare function judged(
  says: string,
  found: { measured: number },
  bounds: { atMost?: number; atLeast?: number; ofRelease?: boolean; isCount?: boolean },
): { ok: boolean; isRegression: boolean };
