/** Reads the code blocks of the noex documents, which lie outside the repository. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe } from 'vitest';

const FOLDER = fileURLToPath(new URL('../../../../shared/seeds', import.meta.url));

export const DOCUMENTS = {
  english: 'noex-cluster.en.md',
  czech: 'noex-cluster.cs.md',
  tutorial: 'noex-clustering-basics.md',
} as const;

export type DocumentName = keyof typeof DOCUMENTS;

const missing = Object.values(DOCUMENTS).filter((file) => !existsSync(join(FOLDER, file)));

/**
 * A `describe` whose tests are skipped if a document is missing. This also holds in CI, because no
 * clone contains the documents. `body` runs in any case, so only hooks and tests may read them.
 *
 * The suite is skipped before it runs. If a test skipped itself, as with `describeUnless`, Vitest
 * would show its file as passed.
 */
export function describeWithDocuments(title: string, body: () => void): void {
  if (missing.length === 0) return void describe(title, body);
  const problem = `needs documents that are not in the repository: ../shared/seeds lacks ${missing.join(', ')}`;
  // Vitest prints no reason for a skipped suite. The gate's summary reads it from `meta`.
  console.log(`Skipped "${title}": ${problem}`);
  const meta: object = { missing: problem };
  describe(title, { skip: true, meta }, body);
}

export interface Fragment {
  readonly document: DocumentName;
  /** The line on which the block begins, counted from 1. It identifies the block in errors. */
  readonly line: number;
  readonly text: string;
}

/** Returns the fenced TypeScript blocks of a document, in their order. */
export function fragmentsOf(document: DocumentName): readonly Fragment[] {
  const lines = readFileSync(join(FOLDER, DOCUMENTS[document]), 'utf8').split('\n');
  const fragments: Fragment[] = [];
  let start: number | null = null;
  lines.forEach((line, index) => {
    if (start === null && /^```(?:ts|typescript)$/.test(line)) start = index + 1;
    else if (start !== null && line === '```') {
      fragments.push({ document, line: start + 1, text: lines.slice(start, index).join('\n') });
      start = null;
    }
  });
  return fragments;
}

/** Returns the block that contains all markers. Throws unless there is exactly one. */
export function fragmentWith(document: DocumentName, ...markers: readonly string[]): Fragment {
  const found = fragmentsOf(document).filter(({ text }) =>
    markers.every((marker) => text.includes(marker)),
  );
  const [fragment] = found;
  if (!fragment || found.length > 1) {
    throw new Error(
      `${found.length} blocks of ${DOCUMENTS[document]} contain ${markers.join(', ')}`,
    );
  }
  return fragment;
}
