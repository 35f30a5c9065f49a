/** The options of a command, and the input of one call. */
import type { AskOptions } from '../actors/association/association.ts';
import type { LocalCluster } from '../api/cluster.ts';
import type { GuestConfig } from '../api/guest.ts';
import type { ClusterError } from '../errors.ts';
import type { Environment, ListFilter, PageArguments } from './arguments.ts';
import type { Output, Printer } from './printer.ts';

export interface Call {
  readonly guest: LocalCluster;
  readonly target: string;
  readonly event: unknown;
  /** Empty for all kinds. */
  readonly kind: string;
  readonly filter: ListFilter;
  readonly options: AskOptions;
  readonly printer: Printer;
  readonly page: PageArguments;
  /** The name of the cluster, or else its store or its seeds. */
  readonly cluster: string;
  /** Tells what does not keep the command from going on. */
  warn(error: ClusterError): void;
  readonly env: Environment;
}

type Argument = 'TARGET' | 'EVENT' | 'ENTITY' | 'KIND' | 'NODE' | 'WHAT' | 'KEY|NODE' | 'MODULE';

interface Usage {
  /** The arguments after the name of the command. */
  readonly takes: readonly Argument[];
  /** How many of these may be left out. Default: none. */
  readonly optional?: number | undefined;
  /** The default of `--timeout`. */
  readonly seconds?: string | undefined;
}

export interface Command extends Usage {
  run(call: Call): Promise<void>;
}

/** Works on the store, and joins no cluster. */
export interface StoreCommand extends Usage {
  /** Resolves to the exit code. */
  onStore(
    call: Pick<Call, 'target' | 'printer'> & {
      /** For `openStore`. */
      readonly store: string | undefined;
      readonly clusterName: string | undefined;
      readonly stderr: Output;
    },
  ): Promise<number>;
}

/** Joins the cluster itself, since that may be what fails. */
export interface Examination extends Usage {
  /** Resolves to the exit code. */
  examine(call: Pick<Call, 'options' | 'printer'> & { config: GuestConfig }): Promise<number>;
}
