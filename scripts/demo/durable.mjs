// `npm run demo -- --durable`: runs `examples/entities/orders.ts`, and adds the time to each line.
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { spawn } from '../../harness/child-process.mjs';
import { printedLine } from './lines.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const args = [
  '--disable-warning=ExperimentalWarning',
  '--import',
  'tsx',
  'examples/entities/orders.ts',
];

/** `sinceOpened()` returns the milliseconds since the start of the demo. */
export async function showDurable(sinceOpened) {
  console.log(
    'chartmesh demo: an order outlives the process of its service.\n' +
      'The program is examples/entities/orders.ts; the state of the order lies in a SQLite file.\n',
  );
  const child = spawn(process.execPath, args, { cwd: root, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  for await (const line of createInterface({ input: child.stdout })) {
    console.log(printedLine(sinceOpened(), line));
  }
  const [code, signal] = await ended;
  if (code !== 0)
    throw new Error(`examples/entities/orders.ts ended with ${signal ?? `code ${code}`}`);
}
