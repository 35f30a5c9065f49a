// All planted bugs that the campaign `model`, or a test, has to find.
import { ONCE_MUTANTS } from './at-most-once.mjs';
import { COMPOSITION_MUTANTS } from './composition.mjs';
import { HEAVY_JOB_MUTANTS } from './heavy-jobs.mjs';
import { KIND_MUTANTS } from './kinds.mjs';
import { PER_NODE_MUTANTS } from './per-node.mjs';
import { RECOVERY_MUTANTS } from './recovery.mjs';

export const MODEL_MUTANTS = [
  ...KIND_MUTANTS,
  ...COMPOSITION_MUTANTS,
  ...ONCE_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...HEAVY_JOB_MUTANTS,
  ...PER_NODE_MUTANTS,
];
