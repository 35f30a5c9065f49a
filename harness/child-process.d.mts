import type * as node from 'node:child_process';

export declare const spawn: typeof node.spawn;
export declare const fork: typeof node.fork;
export declare function run(
  command: string,
  args: readonly string[],
  options?: node.SpawnOptions,
): Promise<{
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}>;
