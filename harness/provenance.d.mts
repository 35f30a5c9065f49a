export interface Provenance {
  readonly version: string;
  readonly commit: string;
  readonly source: string;
}

export function releaseOf(checkout?: string): string | null;
export function provenance(checkout?: string): Provenance;
export function isInHistory(measured: Provenance, branch: string, checkout?: string): boolean;
export function recordingObstacle(checkout?: string): string | null;
