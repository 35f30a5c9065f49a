/**
 * The types that define a command of the command line, and the input that it gets when it is run.
 */
import type { AskOptions } from '../../actors/association/association.ts';
import type { LocalCluster } from '../../api/cluster.ts';
import type { EntityStore, StoreSession } from '../../durable/store/entity-store.ts';
import type { ClusterError } from '../../errors.ts';
import type { Output, Printer } from '../terminal/printer.ts';
import type { Input } from '../terminal/typed-text.ts';
import type { Environment, Flags, ListFilter, OwnOption, PageArguments } from './arguments.ts';
import type { Reader } from './reader.ts';
import type { VisitConfig } from './visit.ts';

export interface Surroundings {
  readonly env: Environment;
  readonly stdout: Output;
  readonly stderr: Output;
  readonly stdin?: Input | undefined;
  /**
   * Lets the next Ctrl-C call `listener` instead of ending the process, until the returned function
   * is called.
   */
  onInterrupt?(listener: () => void): () => void;
}

/** The input that every command gets, whether or not it joins a cluster. */
export interface BaseCall {
  /** The first argument. */
  readonly target: string;
  /** The second argument, as it was typed. */
  readonly second: string;
  readonly flags: Flags;
  readonly filter: ListFilter;
  readonly options: AskOptions;
  readonly printer: Printer;
  readonly around: Surroundings;
  /** Reports a problem that does not stop the command. With `--strict`, the exit code is then 1. */
  warn(error: ClusterError): void;
  /** Like `warn`, but for information that is not a fault. It never changes the exit code. */
  note(error: ClusterError): void;
}

/** The input of a command that reads the store directly, because no node is running. */
export interface StoreCall extends BaseCall {
  readonly session: StoreSession;
  readonly reader: Reader;
}

export interface Call extends BaseCall {
  readonly guest: LocalCluster;
  /** The store of `--store`. */
  readonly entityStore?: EntityStore | undefined;
  /** The value of EVENT or CHANGES, or the result of the command's `read`. */
  readonly event: unknown;
  /** Empty for all kinds. */
  readonly kind: string;
  readonly page: PageArguments;
  /** The name of the cluster, or else its store or its seeds. */
  readonly cluster: string;
  readonly env: Environment;
}

interface Usage {
  /** The names that the help uses for the command's positional arguments. */
  readonly takes: readonly string[];
  /** How many of the positional arguments may be left out. Default: none. */
  readonly optional?: number | undefined;
  /** Whether ENTITY may also be written as two arguments, KIND KEY. */
  readonly takesKeyApart?: boolean | undefined;
  /** The options that this command accepts in addition to the general ones. */
  readonly own?: readonly OwnOption[] | undefined;
  /** The default of `--timeout`. */
  readonly seconds?: string | undefined;
}

export interface Command extends Usage {
  /** Validates and reads the input before connecting, so that bad input fails at once. */
  read?(call: BaseCall): Promise<unknown>;
  run(call: Call): Promise<void>;
  /** Runs instead of `run` when no node of the given store answers. */
  fromStore?(call: StoreCall): Promise<void>;
  /**
   * Like `fromStore`, for a command that changes something. If it resolves to false, the command
   * fails because no node answers.
   */
  withoutNodes?(call: BaseCall & Pick<Call, 'entityStore'>): Promise<boolean>;
}

/** A command that works directly on the store, and does not join a cluster. */
export interface StoreCommand extends Usage {
  /** Resolves to the exit code. `store` is the file or URL to pass to `openStore`. */
  onStore(call: BaseCall & { readonly store: string | undefined }): Promise<number>;
}

/**
 * A diagnostic command. It joins the cluster by itself, so that it can also diagnose a failure to
 * join.
 */
export interface Examination extends Usage {
  /** Resolves to the exit code. */
  examine(
    call: BaseCall & {
      readonly config: VisitConfig;
      readonly entityStore: EntityStore | undefined;
    },
  ): Promise<number>;
}
