/** The options of a command, and the input of one call. */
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
}

/** What each command gets, with or without a cluster. */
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
  /** Reports what does not keep the command from going on. With `--strict` it then ends with 1. */
  warn(error: ClusterError): void;
  /** The same for what is no fault. */
  note(error: ClusterError): void;
}

/** While no node runs. */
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
  /** The arguments after the name of the command, as the help calls them. */
  readonly takes: readonly string[];
  /** How many of these may be left out. Default: none. */
  readonly optional?: number | undefined;
  /** Whether ENTITY may also be written as two arguments, KIND KEY. */
  readonly takesKeyApart?: boolean | undefined;
  /** Beside the options that all commands take. */
  readonly own?: readonly OwnOption[] | undefined;
  /** The default of `--timeout`. */
  readonly seconds?: string | undefined;
}

export interface Command extends Usage {
  /** Validates and reads the input before connecting, so that bad input fails at once. */
  read?(call: BaseCall): Promise<unknown>;
  run(call: Call): Promise<void>;
  /** In place of `run`, when no node of the given store answers. */
  fromStore?(call: StoreCall): Promise<void>;
  /** The same for a command that changes something. After false, it fails for the lack of nodes. */
  withoutNodes?(call: BaseCall & Pick<Call, 'entityStore'>): Promise<boolean>;
}

/** Works on the store, and joins no cluster. */
export interface StoreCommand extends Usage {
  /** Resolves to the exit code. `store` is for `openStore`. */
  onStore(call: BaseCall & { readonly store: string | undefined }): Promise<number>;
}

/** Joins the cluster itself, since that may be what fails. */
export interface Examination extends Usage {
  /** Resolves to the exit code. */
  examine(
    call: BaseCall & {
      readonly config: VisitConfig;
      readonly entityStore: EntityStore | undefined;
    },
  ): Promise<number>;
}
