export type Release =
  | '0.1.0-a'
  | '0.1.0-b'
  | '0.1.0-c'
  | '0.2.0'
  | '0.3.0'
  | '0.4.0'
  | '0.5.0'
  | '0.6.0'
  | '0.7.0'
  | '1.0.0'
  | '1.1.0'
  | '1.2.0'
  | '1.3.0'
  | '2.0.0';

export declare const COMMITS: Readonly<Record<Release, string>>;
export declare const RELEASES: readonly Release[];
export declare const LAST_RELEASE: Release;
export declare function releaseFolder(release: Release, checkout?: string): string;
export declare function releaseProblem(release: Release, checkout?: string): string | null;
export declare function buildRelease(release: Release): void;
