import { afterEach } from 'vitest';
import { bug } from './entity-nodes.ts';

afterEach(() => {
  bug.isThere = false;
});
