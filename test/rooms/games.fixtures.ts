import { assign } from 'xstate';
import { counter, site } from './site.ts';

export const zeros = (count: number) => new Array(count).fill(0);
export const keep = (value: () => unknown) => ({ actions: assign({ kept: value }) });

export async function created(...config: Parameters<typeof counter>) {
  const made = await site({ machine: counter(...config) });
  await made.create();
  return { ...made, warned: () => made.sim.advance(1_100).then(() => made.warnings) };
}
