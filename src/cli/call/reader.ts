import type { InventoryReader } from '../../operations/inventory/reader.ts';

/** Tells what exists: the nodes, or their store while none of them runs. */
export type Reader = Pick<InventoryReader, 'counts' | 'running' | 'list' | 'find' | 'chart'>;
