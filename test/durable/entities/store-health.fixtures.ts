import { afterEach, vi } from 'vitest';
import { list } from './entity-nodes.ts';

export const lists = () => [{ name: 'lists', machine: list }];

afterEach(() => {
  vi.restoreAllMocks();
});
