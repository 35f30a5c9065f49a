export interface Provenance {
  readonly version: string;
  readonly commit: string;
  readonly source: string;
}

export function releaseOf(checkout?: string): string | null;
export function provenance(checkout?: string): Provenance;
export function isClean(measured: Provenance): boolean;
