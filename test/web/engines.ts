/** Lets one test of the handler run on entities and on rooms. */
import type { AnyStateMachine } from 'xstate';
import {
  type AnyKind,
  type EntitiesOf,
  type EntityCluster,
  entities,
} from '../../src/durable/index.ts';
import { definitionOf } from '../../src/durable/kind.ts';
import { rooms } from '../../src/rooms/index.ts';

export const ENGINES = ['entities', 'rooms'] as const;
export type Engine = (typeof ENGINES)[number];

/** A handler is called through the Fetch API, or through the direct path of `toNode`. */
export const PATHS = ['fetch', 'toNode'] as const;
export type Path = (typeof PATHS)[number];

export const SETUPS = ENGINES.flatMap((engine) => PATHS.map((path) => [engine, path] as const));

/** The handle of rooms has only a subset of the returned type. */
export function serve<TKind extends AnyKind>(
  engine: Engine,
  cluster: EntityCluster,
  kind: TKind,
): EntitiesOf<TKind> {
  if (engine === 'entities') return entities(cluster, kind);
  const { name, machine, input, schema } = definitionOf(kind);
  const options = { ...(input && { input }), ...(schema && { schema }) };
  return rooms(cluster, { name, machine: machine.source as AnyStateMachine, ...options }) as never;
}
