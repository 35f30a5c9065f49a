/** A module with a cron job, for `chartmesh check`. */
import { defineKind } from 'chartmesh/durable';
import { cron } from 'chartmesh/machine';
import { createMachine } from 'xstate';

const machine = createMachine({ initial: 'done', states: { done: { type: 'final' } } });

export const sweep = defineKind({ name: 'sweep', machine, schedule: cron('0 3 * * *', 'UTC') });
