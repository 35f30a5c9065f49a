/** Compiles our programs for the three libraries against the declarations of the build. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { createProject } from './support/project.ts';

const FILES = ['noex/station.ts', 'noex/types.ts', 'distribute/types.ts', 'clstr-go/types.ts'];

test('the types that noex, distribute and clstr-go promise hold for the built package', () => {
  const project = createProject();
  onTestFinished(() => project.remove());
  project.write('package.json', JSON.stringify({ name: 'program', type: 'module' }));
  for (const file of FILES) {
    project.write(file, readFileSync(new URL(file, import.meta.url), 'utf8'));
  }
  // The compiler must report this mistake, or an empty list could mean that it has not run.
  project.write('mistake.ts', "import { Cluster } from 'chartmesh';\nCluster.getNode(7);\n");
  expect(project.compile()).toEqual([expect.stringMatching(/^mistake\.ts\(2,17\): error TS2345/)]);
});
