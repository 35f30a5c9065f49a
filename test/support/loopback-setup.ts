/**
 * Runs before each test file. A test fails if the loopback guard has refused network access by the
 * test or by one of its child processes.
 */
import { createRequire } from 'node:module';
import { afterAll, afterEach } from 'vitest';
import './quiet-setup.ts';

interface Guard {
  collectRefusals(): void;
  takeRefusals(): string | null;
}

// Node.js itself loads the guard, so a process has it once, even if NODE_OPTIONS names it too.
const guard: Guard = createRequire(import.meta.url)('../../harness/loopback-guard.cjs');

function failAfterRefusals(): void {
  const problem = guard.takeRefusals();
  if (problem !== null) throw new Error(problem);
}

guard.collectRefusals();
afterEach(failAfterRefusals);
afterAll(failAfterRefusals);
