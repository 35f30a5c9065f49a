/** A process that starts its node with a store, as users write it. Needs a build. */
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { Program } from './program.ts';

const PROGRAM = `
  import { Cluster } from 'chartmesh';
  import { defineKind, entities, postgresStore, sqliteStore } from 'chartmesh/durable';
  import { reply } from 'chartmesh/machine';
  import { assign, createMachine } from 'xstate';
  const { store: text, ...options } = JSON.parse(process.argv[1]);
  const store = text.startsWith('postgres:')
    ? postgresStore(new (await import('pg')).default.Pool({ connectionString: text }))
    : sqliteStore(text);
  const count = assign({ count: ({ context }) => context.count + 1 });
  const on = { add: { actions: [count, reply(({ context }) => context.count)] } };
  const machine = createMachine({ context: { count: 0 }, on });
  const counters = entities(Cluster, defineKind({ name: 'counters', machine, input: () => ({}) }));
  Cluster.connectedNodes$.subscribe((nodes) => console.log('peers', nodes.length));
  process.on('SIGTERM', () => Cluster.stop());
  let turn = 0;
  process.on('SIGUSR2', async () => {
    const keys = Array.from({ length: 16 }, (_, at) => 'k-' + at);
    const add = (key) => counters.get(key).ask({ type: 'add' }).catch((error) => error.reason);
    const counts = await Promise.all(keys.map(add));
    // Other nodes may answer while this one is still starting its entities, and is not ready.
    await counters.started;
    console.log('added', (turn += 1), [...new Set(counts)].join(), Cluster.ready().reason);
  });
  await Cluster.start({ store, ...options });
  console.log('started', Cluster.getLocalNodeId(), Cluster.ready().reason);
`;

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

export class StoreNode extends Program {
  #turns = 0;

  /** `options.store`: a file, or a URL of PostgreSQL. */
  constructor(options: Readonly<Record<string, unknown>>, namespace?: string) {
    const node = [process.execPath, '--input-type=module', '-e', PROGRAM, JSON.stringify(options)];
    const [command = '', ...args] = namespace ? ['ip', 'netns', 'exec', namespace, ...node] : node;
    super(args, { command, cwd: ROOT });
    onTestFinished(() => this.dispose());
  }

  /** The id of the node and the reason of `ready()`, right after `start`. */
  async started(): Promise<string | undefined> {
    return (await this.until(/^started (.*)\n/m))[1];
  }

  /** Adds one to 16 entities. Resolves to their distinct counts, and the reason of `ready()`. */
  async add(): Promise<string | undefined> {
    this.#turns += 1;
    this.child.kill('SIGUSR2');
    return (await this.until(new RegExp(`^added ${this.#turns} (.*)\\n`, 'm')))[1];
  }
}
