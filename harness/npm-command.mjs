// Finds the `npm run ...` command to repeat a run.
import { realpathSync } from 'node:fs';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { COMMANDS } from './commands.mjs';

const ROOT = fileURLToPath(new URL('../', import.meta.url));

/**
 * `own` is the command up to its options. `given` has the words that this run adds to it, without
 * `--record`, and `whole` is both together.
 *
 * @param {readonly string[]} argv Has the format of `process.argv`.
 */
export function npmCommand(argv) {
  const file = relative(ROOT, realpathSync(argv[1]));
  const args = argv.slice(2);
  const commands = commandsOf(file);
  // Prefers the command used for this run, such as `scale-50`. Otherwise a command with options to
  // override.
  const used =
    commands.findLast(({ preset }) => preset.every((word, at) => args[at] === word)) ?? commands[0];
  const own = used ? `npm run ${used.script} -- ${used.name}`.trimEnd() : `node ${file}`;
  const isUsed = used?.preset.every((word, at) => args[at] === word);
  const given = args.slice(isUsed ? used.preset.length : 0).filter((word) => word !== '--record');
  return { own, given, whole: [own, ...given.map(quoted)].join(' ').replace(/ --$/, '') };
}

/** All commands for a file, starting with the fewest options. */
function commandsOf(file) {
  return Object.entries(COMMANDS)
    .flatMap(([script, lines]) =>
      Object.entries(lines).map(([name, line]) => ({ script, name, words: line.split(' ') })),
    )
    .filter(({ words }) => words.includes(file))
    .map(({ words, ...names }) => ({ ...names, preset: words.slice(words.indexOf(file) + 1) }))
    .sort((a, b) => a.preset.length - b.preset.length);
}

function quoted(word) {
  return /^[\w./:=,@-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
