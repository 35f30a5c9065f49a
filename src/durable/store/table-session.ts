import { CheckedSession, type Generated } from './checked-session.ts';
import type { StoreSession } from './entity-store.ts';
import { type ArgumentsOf, type Call, invoke, OPERATIONS } from './operations.ts';

export type Operation = Generated | 'read' | 'write';

/** The in-process tables of one cluster: a synchronous version of each session operation. */
export type Tables = {
  [Name in Operation]: (...args: ArgumentsOf<Name>) => Awaited<ReturnType<StoreSession[Name]>>;
};

/**
 * A store session whose operations run synchronously on `Tables` in this process. A subclass
 * decides when each operation runs.
 */
export abstract class TableSession extends CheckedSession {
  /** Runs the work as one transaction. `limitMs` overrides the default statement timeout. */
  protected abstract run<Answer>(
    operation: Operation,
    work: (tables: Tables) => Answer,
    limitMs?: number,
  ): Promise<Answer>;

  protected execute<Name extends Generated>(call: Call<Name>): Promise<unknown> {
    const limitMs = OPERATIONS[call.name].timeoutMs?.(call.args);
    return this.run(call.name, (tables) => invoke<Name, unknown>(tables, call), limitMs);
  }
}
