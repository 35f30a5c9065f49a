import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';

/**
 * Creates a user's project for one test, and returns its folder. No parent folder has packages that
 * the project could find by accident.
 */
export function emptyProject(files: Readonly<Record<string, string>> = {}): string {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-project-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (let above = folder; above !== dirname(above); above = dirname(above)) {
    expect(existsSync(join(above, 'node_modules')), `${above}/node_modules`).toBe(false);
  }
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}
