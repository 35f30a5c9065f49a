/**
 * Asynchronous child processes must be started through harness/child-process.mjs, which ends them
 * when their parent dies.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

test('tests, campaigns, benches and scripts start no children that could outlive them', () => {
  const files = ['test', 'harness', 'campaigns', 'bench', 'scripts'].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.m?ts$|\.mjs$/.test(file) && !file.includes('node_modules'))
      .map((file) => `${folder}/${file}`),
  );
  const others = files.filter((file) =>
    /import \{[^}]*\b(?:spawn|fork|exec|execFile)\b[^}]*\} from 'node:child_process'/.test(
      readFileSync(join(ROOT, file), 'utf8'),
    ),
  );
  expect(others).toEqual([]);
});
