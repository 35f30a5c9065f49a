import type { ClientConfig } from 'pg';

export declare const BOUNCER: string;
/** Null where PostgreSQL is not installed. */
export declare function programFolder(): string | null;
export declare function isThere(path: string): boolean;

export declare class PostgresServer {
  private constructor();
  /** Options of `pg` that lead to this server, as its superuser. */
  readonly options: { readonly host: string; readonly user: string; readonly database: string };
  /** The last 10,000 characters that the server has logged. */
  readonly log: string;
  static start(settings?: readonly string[]): Promise<PostgresServer>;
  tool(name: string, args: readonly string[], variables?: Record<string, string>): Promise<string>;
  shell(script: string, variables?: Record<string, string>): Promise<string>;
  startStandby(): Promise<PostgresServer>;
  promote(): Promise<void>;
  restart(): Promise<void>;
  startBouncer(): Promise<ClientConfig>;
  makeReplica(): void;
  crash(): Promise<void>;
  stop(): Promise<void>;
}
