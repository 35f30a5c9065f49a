import { truncateSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readEvent, textFor } from '../../../src/cli/terminal/events.ts';
import { fileWith } from './typing.fixtures.ts';

test('an event with a string of millions of quotes, brackets and backslashes is parsed correctly', () => {
  const note = '"[\\'.repeat(2_000_000);
  expect(readEvent(JSON.stringify({ type: 'note', note }))).toEqual({ type: 'note', note });
});

test('a file of more than 64 MiB is refused without reading it all', async () => {
  const file = fileWith('');
  truncateSync(file, 2 ** 32);
  await expect(textFor(`@${file}`, {})).rejects.toThrow('has more than 67108864 bytes');
});
