/** One call of the program: joins the cluster as a guest, runs a command and leaves. */
import {
  type Environment,
  guestConfig,
  readArguments,
  readEvent,
  readFilter,
  readPage,
  readSeconds,
  readWayIn,
} from './arguments.ts';
import { COMMANDS } from './commands.ts';
import { exitCodeOf, failureText, UsageError } from './failures.ts';
import { HELP } from './help.ts';
import { type OpenStore, openStore } from './open-store.ts';
import { type Output, Printer } from './printer.ts';
import { visit } from './visit.ts';

export interface Surroundings {
  readonly env: Environment;
  readonly stdout: Output;
  readonly stderr: Output;
}

/** Resolves to the exit code, and never rejects. */
export async function run(args: readonly string[], around: Surroundings): Promise<number> {
  const { env, stdout, stderr } = around;
  let opened: OpenStore | undefined;
  try {
    const { values, positionals } = readArguments(args);
    if (values.help) {
      stdout.write(HELP);
      return 0;
    }
    const [name, target = '', text = ''] = positionals;
    if (name === undefined) throw new UsageError('name a command, such as members');
    const command = COMMANDS.get(name);
    if (!command) throw new UsageError(`there is no command ${name}`);
    const { takes, optional = 0 } = command;
    const missing = takes.length - (positionals.length - 1);
    if (missing < 0 || missing > optional) {
      const words = takes.map((each, at) => (at < takes.length - optional ? each : `[${each}]`));
      throw new UsageError(`usage: chartmesh ${[name, ...words].join(' ')}`);
    }
    const event = takes.includes('EVENT') ? readEvent(text) : undefined;
    const kind = takes.includes('KIND') ? text : '';
    const filter = readFilter(values);
    const isFiltered = (values.state ?? values.older ?? values.halted) !== undefined;
    if (isFiltered && !['actors', 'entities'].includes(name === 'ls' ? target : '')) {
      throw new UsageError('--state, --older and --halted are for ls actors and ls entities');
    }
    const page = readPage(values);
    if ((values.host ?? values.port ?? values['no-open']) !== undefined && name !== 'page') {
      throw new UsageError('--host, --port and --no-open are for the command page');
    }
    if ('onStore' in command) {
      const store = values.store ?? env.CHARTMESH_STORE?.trim();
      const printer = new Printer(stdout, values.json === true);
      const clusterName = values['cluster-name'];
      return await command.onStore({ target, store, clusterName, printer, stderr });
    }
    const options = { timeoutMs: readSeconds(values.timeout ?? command.seconds) };
    const base = guestConfig(values, env);
    const { store } = readWayIn(values, env);
    if (store !== undefined) opened = await openStore(store);
    const config = opened ? { ...base, store: opened.store } : base;
    const printer = new Printer(stdout, values.json === true);
    if ('examine' in command) return await command.examine({ config, options, printer });
    const guest = await visit(config);
    try {
      const cluster = config.clusterName ?? opened?.label ?? String(config.seeds);
      await command.run({
        guest,
        target,
        event,
        kind,
        filter,
        options,
        printer,
        page,
        cluster,
        env,
        warn: (error) => void stderr.write(failureText(error, values.json === true)),
      });
    } finally {
      await guest.stop();
    }
    return 0;
  } catch (error) {
    stderr.write(failureText(error, args.includes('--json')));
    return exitCodeOf(error);
  } finally {
    await opened?.close();
  }
}
