/** The option `only` of `attachInspector`, which selects the charts that an inspector gets. */
import { checkOptions } from '../../actors/arguments.ts';
import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';
import type { RootActor } from '../../inventory/inventory.ts';

/** Whether an inspector gets a root actor, and with it all its descendants. */
export type Scope = (root: Pick<RootActor, 'machine' | 'key'>) => boolean;

/** @throws InvalidArgumentError */
export function scopeOf(options: { readonly only?: unknown }): Scope {
  checkOptions('attachInspector', options, ['only']);
  if (options.only === undefined) return () => true;
  const names = checkedNames(options.only);
  return ({ machine, key }) => {
    if (machine.startsWith('node:')) return names.has('cluster');
    const name = machine.slice(machine.indexOf(':') + 1);
    // Commands print the name with its prefix, as in `entity:orders`.
    return [name, machine].some((each) => names.has(each) || names.has(`${each}/${key}`));
  };
}

/** A name need not exist yet, because the node may serve that kind later. */
function checkedNames(only: unknown): ReadonlySet<unknown> {
  if (!Array.isArray(only) || only.length === 0) {
    refuse(`only must be a list of at least one name, such as ['cluster'], got ${preview(only)}`);
  }
  for (const name of only) {
    if (typeof name === 'string' && name !== '') continue;
    refuse(`only must contain names such as 'orders' or 'orders/o-17', got ${preview(name)}`);
  }
  return new Set(only);
}

function refuse(message: string): never {
  throw new InvalidArgumentError(message, 'only');
}
