import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';

export const LIFE = 7;
export const folder = mkdtempSync(join(tmpdir(), 'chartmesh-sqlite-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
