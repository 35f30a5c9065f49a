import type { InventoryReader } from '../../operations/inventory/reader.ts';

/**
 * The source from which commands read machines and instances: the nodes, or their store while no
 * node is running.
 */
export type Reader = Pick<InventoryReader, 'counts' | 'running' | 'list' | 'find' | 'chart'>;
