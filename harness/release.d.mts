export type Release =
  | '1a1867f'
  | '66eb89d5'
  | '1e0283a1'
  | '121bcbef'
  | 'e7da767b'
  | 'fb84526c'
  | 'e189fb79'
  | '7119e738'
  | '3e7ea980'
  | 'a24a56e3';

export declare const RELEASES: readonly Release[];
export declare function releaseFolder(release: Release, checkout?: string): string;
export declare function releaseProblem(release: Release, checkout?: string): string | null;
export declare function buildRelease(release: Release): void;
