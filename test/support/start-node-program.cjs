// Runs the bundle that child-bundle.ts writes. The file consists of the length of V8's code cache,
// that cache, and the source. With `compile` as the second argument, this script stores the cache
// for all functions that have run.
const { readFileSync, writeFileSync } = require('node:fs');
const { createRequire, wrap } = require('node:module');
const { constants, Script } = require('node:vm');

const [, , filename, mode] = process.argv;
const file = readFileSync(filename);
const start = 4 + file.readUInt32LE(0);
const source = file.toString('latin1', start);
const script = new Script(wrap(source), {
  filename,
  cachedData: start > 4 ? file.subarray(4, start) : undefined,
  importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
});
script.runInThisContext()(exports, createRequire(filename), module, filename, __dirname);
if (mode === 'compile') {
  const compiled = script.createCachedData();
  const length = Buffer.alloc(4);
  length.writeUInt32LE(compiled.length);
  writeFileSync(filename, Buffer.concat([length, compiled, file.subarray(start)]));
  process.exit();
}
