import type { Faults } from '../ports.ts';

/** The production port, which injects no faults. Only a simulation does. */
export const noFaults: Faults = { strikes: () => false };
