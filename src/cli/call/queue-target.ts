/** Finds the queue that `QUEUE` or `QUEUE/KEY` names. The suffix `.queue` may be left out. */
import { announcedKinds } from '../../durable/entities.ts';
import { checkKey } from '../../durable/entity/kind/checked-strings.ts';
import { QUEUE_SUFFIX } from '../../durable/keyed/item.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { isQueue, unservedOf } from '../../operations/inventory/totals.ts';
import { servedQueue } from '../../operations/queues/keys.ts';
import type { Call, StoreCall } from './call.ts';
import { hiding } from './secrets.ts';
import { StoreReader } from './store-reader.ts';

function partsOf(text: string) {
  const [, name = '', key] = /^([^/]*)(?:\/(.*))?$/s.exec(text) ?? [];
  return { name, kind: name.endsWith(QUEUE_SUFFIX) ? name : name + QUEUE_SUFFIX, key };
}

/** Resolves to undefined unless a node serves that kind as a queue. */
export async function findQueue(call: Call, text: string) {
  const { guest, options } = call;
  const { kind, key } = partsOf(text);
  if (!(await announcedKinds(guest)).includes(kind)) return undefined;
  const { machines } = await new InventoryReader(guest).running(options);
  if (!machines.some((each) => each.machine === `entity:${kind}` && isQueue(each)))
    return undefined;
  const source = await servedQueue(guest, { kind, hide: (await hiding(call)).text }, options);
  return { source, key: key === undefined ? key : checkKey(key) };
}

/** Like `findQueue`, for commands that also take other kinds and actors, whose names come first. */
export async function findQueueAmongOthers(call: Call, text: string) {
  const found = await findQueue(call, text);
  const { name, kind } = partsOf(text);
  if (!found || name === kind) return found;
  const { machines } = await new InventoryReader(call.guest).counts(call.options);
  const isTaken =
    machines.some(({ machine }) => machine.slice(machine.indexOf(':') + 1) === name) ||
    unservedOf(machines).some((each) => each.kind === name);
  return isTaken ? undefined : found;
}

/** Like `findQueue`, while no node runs. */
export async function findStoredQueue({ target, reader }: StoreCall) {
  const { kind, key } = partsOf(target);
  const source = reader instanceof StoreReader && (await reader.queue(kind));
  return source ? { source, key: key === undefined ? key : checkKey(key) } : undefined;
}
