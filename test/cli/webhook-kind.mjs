/** A module with a queue, for `chartmesh check`. */
import { defineQueue } from 'chartmesh/durable';

export const webhooks = defineQueue({ name: 'webhooks', run() {} });
