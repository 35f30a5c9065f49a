export declare function loadComparison(): Promise<typeof import('./compare.ts')>;
