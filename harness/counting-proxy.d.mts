import type { PostgresServer } from './postgres-server.mjs';

export declare class CountingProxy {
  readonly options: PostgresServer['options'] & { readonly port: number };
  delayMs: number;
  static start(server: PostgresServer): Promise<CountingProxy>;
  stop(): void;
}
