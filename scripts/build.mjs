// Builds dist/ from src/. The declarations stay one file per source. The code becomes as few files
// as the package's entries allow, because a process needs twice the time to load 130 small modules.
// The output is built beside dist/ and replaces dist/ when complete. So a failed build, or a node
// starting during a build, never meets an incomplete folder.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const ENTRIES = {
  index: 'src/index.ts',
  'testing/index': 'src/testing/index.ts',
  'sharding/index': 'src/sharding/index.ts',
  'durable/index': 'src/durable/index.ts',
  'telemetry/index': 'src/telemetry/index.ts',
  'testing/sharding': 'src/testing/sharding.ts',
  'cli/main': 'src/cli/main.ts',
  // For campaigns, which use single parts of a node. Not published.
  parts: 'campaigns/support/parts.ts',
};

/**
 * Entries that take the whole of another entry, which their users load anyway. esbuild makes a file
 * for each set of entries with common code, and each file costs a start about a millisecond.
 */
const BUILDS_ON = {
  'testing/index': 'index',
  'durable/index': 'index',
  'cli/main': 'index',
  parts: 'index',
  'testing/sharding': 'sharding/index',
};

/**
 * Before importing from a CommonJS module, Node.js searches the whole file for exports. For a
 * built-in module, Node.js creates all exports, including slow and unused exports. So the build
 * imports these modules through one short file, `#libraries` in package.json. This saves a fifth of
 * the package's load time.
 */
const HANDED_ON = /^(rxjs\/internal\/(operators\/)?\w+|xstate|node:(crypto|dns|tls))$/;
/**
 * Loaded by the first call, since many nodes make none. So the code may only call their functions
 * and constructors: `instanceof`, `extends` and static members would meet a stand-in.
 */
const LOADED_LATE = /^(rxjs\/|node:tls$)/;
const LATE = `function late(load) {
  let real;
  return function (...args) {
    real ??= load();
    return new.target ? new real(...args) : real(...args);
  };
}
`;

/** Everything that the output depends on. */
const INPUTS = [
  ...['src', 'campaigns/support/parts.ts', 'scripts/build.mjs'],
  ...['package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.build.json'],
];
const PAGE = 'src/cli/page/browser';
/** The digest of the inputs of the last build. */
const STAMP = '.tmp/built';

const require = createRequire(import.meta.url);
const root = fileURLToPath(new URL('..', import.meta.url));
const fresh = `.tmp/build-${process.pid}`;
const stale = `.tmp/stale-${process.pid}`;
process.chdir(root);
mkdirSync('.tmp', { recursive: true });

const inputs = digestOf(INPUTS);
// Most commands build first, and most find nothing new.
if (existsSync('dist') && existsSync(STAMP) && readFileSync(STAMP, 'utf8') === inputs) {
  process.exit();
}
rmSync(STAMP, { force: true });

// Half of the compiler's time would go into checks of the types. The gate and `npm pack` have them
// in a step of their own.
const options = ['-p', 'tsconfig.build.json', '--noCheck', '--outDir', fresh];
const tsc = spawnSync(process.execPath, ['node_modules/typescript/bin/tsc', ...options], {
  stdio: 'inherit',
});
if (tsc.status === 0) {
  const origins = new Set();
  const { outputFiles } = await build({
    entryPoints: ENTRIES,
    // Source maps name the sources relative to the final folder of the code, so esbuild must not
    // know the temporary folder.
    outdir: 'dist',
    write: false,
    bundle: true,
    splitting: true,
    chunkNames: 'chunks/[name]-[hash]',
    platform: 'node',
    format: 'esm',
    target: 'node20',
    // A process reads all of the text, and keeps it in its heap. Names stay for stack traces, and
    // lines stay short, because Node.js prints the line of an uncaught error.
    minifyWhitespace: true,
    lineLimit: 100,
    packages: 'external',
    sourcemap: true,
    // The package contains the sources as files. Stack traces can name these files, and editors can
    // open them.
    sourcesContent: false,
    logLevel: 'warning',
    // The imports of `addBases` only decide which files share their code.
    logOverride: { 'ignored-bare-import': 'silent' },
    plugins: [
      { name: 'libraries', setup: (bundler) => redirect(bundler, origins) },
      { name: 'bases', setup: addBases },
      { name: 'valibot', setup: copyValibot },
    ],
  });
  for (const { path, contents } of outputFiles) {
    const file = join(fresh, relative('dist', path));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, contents);
  }
  const code = outputFiles.filter(({ path }) => path.endsWith('.js'));
  // The files of the page, which browsers load one by one.
  cpSync(PAGE, join(fresh, relative('src', PAGE)), { recursive: true });
  handOn([...origins], code.map(({ text }) => text).join('\n'));
  moveIfThere('dist', stale);
  renameSync(fresh, 'dist');
  writeFileSync(STAMP, inputs);
}
for (const left of [fresh, stale]) rmSync(left, { recursive: true, force: true });
process.exitCode = tsc.status ?? 1;

function digestOf(paths) {
  const hash = createHash('sha256');
  for (const path of paths) {
    const below = statSync(path).isDirectory()
      ? readdirSync(path, { recursive: true }).sort()
      : [''];
    for (const name of below) {
      const file = join(path, name);
      if (statSync(file).isFile()) hash.update(`${file}\0`).update(readFileSync(file)).update('\0');
    }
  }
  return hash.digest('hex');
}

function redirect(bundler, origins) {
  bundler.onResolve({ filter: HANDED_ON }, ({ path }) => {
    origins.add(path);
    return { path: '#libraries', external: true };
  });
}

function addBases(bundler) {
  const fileOf = (entry) => join(root, ENTRIES[entry]);
  const bases = new Map(
    Object.entries(BUILDS_ON).map(([entry, base]) => [fileOf(entry), fileOf(base)]),
  );
  bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
    if (!bases.has(path)) return;
    // At the end, so that source maps keep their lines.
    const contents = `${readFileSync(path, 'utf8')}import ${JSON.stringify(bases.get(path))};\n`;
    return { contents, loader: 'ts' };
  });
}

/**
 * valibot is one large file, and the code uses a tenth of it. So the output holds the used
 * functions. Source maps name a whole copy in dist/, with its licence, which no process loads.
 */
function copyValibot(bundler) {
  const origin = fileURLToPath(import.meta.resolve('valibot'));
  const licence = readFileSync(join(origin, '../../LICENSE.md'), 'utf8');
  const contents = `${readFileSync(origin, 'utf8')}\n/*! valibot: ${licence}*/\n`;
  writeFileSync(`${fresh}/valibot.mjs`, contents);
  const path = join(root, 'dist/valibot.mjs');
  bundler.onResolve({ filter: /^valibot$/ }, () => ({ path, sideEffects: false }));
  bundler.onLoad({ filter: /dist.valibot\.mjs$/ }, () => ({ contents }));
}

/** Creates two files with all exports used by the code: one for Node.js, one for bundlers. */
function handOn(origins, code) {
  const imports = code.matchAll(/import ?\{([^}]*)\}\s*from\s*"#libraries"/g);
  const names = [...imports].flatMap(([, list]) =>
    list.split(',').map((each) => each.trim().split(/\s/)[0]),
  );
  const lines = [...new Set(names)].sort().map((name) => {
    const [path, another] = origins.filter((each) => name in require(each));
    if (!path || another) throw new Error(`${name} is from ${path ?? 'nowhere'}, or ${another}`);
    const value = `require('${path}').${name}`;
    return [
      `exports.${name} = ${LOADED_LATE.test(path) ? `late(() => ${value})` : value};\n`,
      `export { ${name} } from '${path}';\n`,
    ];
  });
  writeFileSync(`${fresh}/libraries.cjs`, LATE + lines.map(([commonJs]) => commonJs).join(''));
  writeFileSync(`${fresh}/libraries.mjs`, lines.map(([, module]) => module).join(''));
}

function moveIfThere(from, to) {
  try {
    renameSync(from, to);
  } catch (error) {
    if (error.code !== 'ENOENT') throw error;
  }
}
