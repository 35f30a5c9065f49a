import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import * as entry from '../../src/rooms/index.ts';

test('`chartmesh/rooms` exports each error that rooms create or document, and no other', () => {
  const folder = new URL('../../src/rooms/', import.meta.url);
  const code = readdirSync(folder)
    .map((name) => readFileSync(new URL(name, folder), 'utf8'))
    .join('\n');
  const mentions = code.match(/@throws .+|new \w+Error\(/g) ?? [];
  const thrown = new Set(mentions.join().match(/\w+Error\b/g));
  thrown.delete('TypeError');
  expect(thrown).toContain('EntityError');
  expect(Object.keys(entry).toSorted()).toEqual([...thrown, 'rooms'].toSorted());
});
