// `npm run campaign`, `npm run bench` and `npm run sim`: the first argument is a name from
// harness/commands.mjs, and the program of that name gets the other arguments.
import { once } from 'node:events';
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import { spawn } from '../harness/child-process.mjs';
import { COMMANDS } from '../harness/commands.mjs';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const [script, ...args] = process.argv.slice(2);
const commands = COMMANDS[script];
const name = args.length === 0 || args[0].startsWith('-') ? '' : args.shift();

if (!Object.hasOwn(commands, name)) {
  const isHelp = name === '' && args.includes('--help');
  if (name !== '') console.error(`nothing is known of the name ${JSON.stringify(name)}`);
  const names = Object.keys(commands).filter((each) => each !== '');
  const usage = `usage: npm run ${script} -- <name> [--help]\nnames: ${names.join(', ')}`;
  (isHelp ? console.log : console.error)(usage);
  process.exit(isHelp ? 0 : 2);
}

// Simulations run the sources, and all others the built package.
if (script !== 'sim') await runOrExit(['scripts/build.mjs']);
await runOrExit([...commands[name].split(' '), ...args]);

async function runOrExit(words) {
  const child = spawn(process.execPath, words, { stdio: 'inherit' });
  // Ctrl-C reaches the child too, which may want to say how far it came before this process ends.
  const wait = () => {};
  process.on('SIGINT', wait);
  const [status, signal] = await once(child, 'exit');
  process.off('SIGINT', wait);
  if (status !== 0) process.exit(status ?? 128 + constants.signals[signal]);
}
