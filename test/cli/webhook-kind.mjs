import { defineQueue } from '../../src/durable/index.ts';

export const webhooks = defineQueue({ name: 'webhooks', run() {} });
