import type { PostgresServer } from '../../harness/postgres-server.mjs';

export declare class CountingProxy {
  readonly options: PostgresServer['options'] & { readonly port: number };
  delayMs: number;
  static start(server: PostgresServer): Promise<CountingProxy>;
  stop(): void;
}
