import { transformSync } from 'esbuild';
import { onTestFinished } from 'vitest';
import { Program, type ProgramOptions } from '../../support/program.ts';
import { folderWith } from '../programs/load-source.ts';

type RunOptions = ProgramOptions & { readonly args?: readonly string[] };

/** Runs a program that a page shows, until the end of the test at the latest. */
export function runProgram(source: string, options: RunOptions = {}): Program {
  return start(`${folderWith({ 'program.mjs': source })}/program.mjs`, options);
}

/**
 * Writes a page's TypeScript files into a new folder, and runs the file `main` there against the
 * build. The program is stopped at the end of the test at the latest.
 */
export function runFiles(
  files: Record<string, string>,
  main = 'main.ts',
  options: RunOptions = {},
): Program {
  const folder = folderWith({ ...files, ...compiled(files) });
  return start(`${folder}/${compiledName(main)}`, { cwd: folder, ...options });
}

const compiledName = (name: string) => name.replace(/\.tsx?$/, '.js');

/** Node.js cannot run JSX, so each TypeScript file gets a `.js` file beside it. */
function compiled(files: Record<string, string>): Record<string, string> {
  const sources = Object.entries(files).filter(([name]) => /\.tsx?$/.test(name));
  return Object.fromEntries(
    sources.map(([name, source]) => [
      compiledName(name),
      transformSync(source.replace(/('\.\.?\/[^']+)\.tsx?'/g, "$1.js'"), {
        loader: name.endsWith('x') ? 'tsx' : 'ts',
        jsx: 'automatic',
        target: 'node26',
        sourcefile: name,
      }).code,
    ]),
  );
}

function start(file: string, { args = [], ...options }: RunOptions): Program {
  const program = new Program([file, ...args], options);
  onTestFinished(() => program.dispose());
  return program;
}
