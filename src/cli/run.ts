/** One call of the program: joins the cluster as a guest, runs a command and leaves. */
import { mistyped } from '../errors/unknown-name.ts';
import { ClusterError } from '../errors.ts';
import { RELEASE } from '../inspect/diagnosis.ts';
import {
  checkOptions,
  type Flags,
  guestConfig,
  readArguments,
  readFilter,
  readPage,
  readSeconds,
  readWayIn,
  refuseRepetition,
} from './call/arguments.ts';
import type { BaseCall, Command, Examination, Surroundings } from './call/call.ts';
import { hidingOfError } from './call/entity-secrets.ts';
import { hiding } from './call/secrets.ts';
import { visit } from './call/visit.ts';
import { COMMANDS } from './commands.ts';
import { HELP, helpFor } from './help.ts';
import { openStore } from './stores/open-store.ts';
import { withoutNodes } from './stores/without-nodes.ts';
import { eventIn, jsonIn } from './terminal/events.ts';
import { exitCodeOf, failureText, NotFoundError, UsageError } from './terminal/failures.ts';
import { Printer } from './terminal/printer.ts';

/**
 * A short timeout for fetching `secretNames` after a failure, so that an unresponsive node does not
 * delay the error message.
 */
const NAMES_WAIT = { timeoutMs: 2_000 };

/**
 * Sets the function that redacts errors from then on, so that they hide the same secrets as the
 * nodes do.
 */
type HideWith = (hide: (text: string) => string) => void;

/** Resolves to the exit code, and never rejects. */
export async function run(args: readonly string[], around: Surroundings): Promise<number> {
  let hide = args.includes('--reveal') ? (text: string) => text : undefined;
  const hideWith: HideWith = (ofNodes) => {
    hide = ofNodes;
  };
  const report = (error: unknown) =>
    around.stderr.write(failureText(error, args.includes('--json'), hide));
  let hasWarned = false;
  const warn = (error: ClusterError) => {
    hasWarned = true;
    report(error);
  };
  try {
    const given = readArguments(args);
    const { values, positionals } = given;
    if (values.help || values.version) {
      const [name = ''] = positionals;
      const command = COMMANDS.get(name);
      const help = command ? helpFor(name, command.own ?? []) : HELP;
      around.stdout.write(values.help ? help : `${RELEASE}\n`);
      return 0;
    }
    refuseRepetition(given);
    const code = await runCommand(positionals, values, around, { warn, note: report, hideWith });
    return code === 0 && hasWarned && values.strict ? 1 : code;
  } catch (error) {
    report(error);
    return exitCodeOf(error);
  }
}

async function runCommand(
  [name, ...given]: readonly string[],
  flags: Flags,
  around: Surroundings,
  { hideWith, ...reporting }: Pick<BaseCall, 'warn' | 'note'> & { readonly hideWith: HideWith },
): Promise<number> {
  if (name === undefined) throw new UsageError('name a command, such as members');
  const command = COMMANDS.get(name);
  if (!command) {
    const names = [...COMMANDS.keys()];
    const meant = mistyped(name, names);
    const advice =
      meant === null ? `The commands are ${names.join(', ')}.` : `Did you mean ${meant}?`;
    throw new UsageError(`there is no command ${name}`, advice);
  }
  const { takes, optional = 0, own = [] } = command;
  const [kind = '', key, ...rest] = given;
  const isApart = command.takesKeyApart && given.length > takes.length && !kind.includes('/');
  const words = isApart ? [`${kind}/${key}`, ...rest] : given;
  const missing = takes.length - words.length;
  if (missing < 0 || missing > optional) {
    const usage = takes.map((each, at) => (at < takes.length - optional ? each : `[${each}]`));
    throw new UsageError(`usage: chartmesh ${[name, ...usage].join(' ')}`);
  }
  // Refuse an empty optional argument, which often comes from an unset shell variable.
  // `discard KIND ""` would otherwise remove all dead letters.
  const empty = words.indexOf('', takes.length - optional);
  if (empty >= 0 && name !== 'ls') {
    throw new NotFoundError(`${takes[empty]} is empty`, 'Pass a value, or leave it out.');
  }
  const [target = '', second = ''] = words;
  const isPlainList = name === 'ls' && !['actors', 'entities'].includes(target);
  checkOptions(flags, isPlainList ? [] : own);
  const call = {
    target,
    second,
    flags,
    around,
    ...reporting,
    filter: readFilter(flags),
    options: { timeoutMs: readSeconds(flags.timeout ?? command.seconds) },
    printer: new Printer(around.stdout, flags.json === true),
  };
  if (!('onStore' in command)) return inCluster(command, call, hideWith);
  return command.onStore({ ...call, store: flags.store ?? around.env.CHARTMESH_STORE?.trim() });
}

async function inCluster(
  command: Command | Examination,
  call: BaseCall,
  hideWith: HideWith,
): Promise<number> {
  const { flags, around, second } = call;
  const { env } = around;
  const event = await ('read' in command ? command.read?.(call) : valueIn(command.takes[1], call));
  const kind = command.takes[1] === 'KIND' ? second : '';
  const page = readPage(flags);
  const base = await guestConfig(flags, env);
  const { store } = readWayIn(flags, env);
  const opened = store === undefined ? undefined : await openStore(store);
  try {
    const config = opened ? { ...base, store: opened.store } : base;
    if ('examine' in command)
      return await command.examine({ ...call, config, entityStore: opened?.store });
    const guest = await visit(config).catch((error) => withoutNodes(command, call, opened, error));
    if (!guest) return 0;
    const cluster = config.clusterName ?? opened?.label ?? String(config.seeds);
    await command
      .run({ ...call, guest, event, kind, page, cluster, env, entityStore: opened?.store })
      .catch(async (error: unknown) => {
        // The cause may be an error of the application that contains secrets, so fetch the nodes'
        // `secretNames` before it is printed.
        const hasCause = error instanceof ClusterError && error.cause !== undefined;
        if (!hasCause) throw error;
        const asked = { guest, flags, options: NAMES_WAIT };
        const hide = await hiding(asked);
        hideWith(await hidingOfError({ ...asked, options: call.options }, hide, error));
        throw error;
      })
      .finally(() => guest.stop());
    return 0;
  } finally {
    await opened?.close();
  }
}

/** The value of the second argument, if that is JSON. */
async function valueIn(argument: string | undefined, { second, around }: BaseCall) {
  if (argument === 'EVENT') return await eventIn(second, around);
  if (argument !== 'CHANGES') return undefined;
  return await jsonIn(second, around, 'the change', '{"currency":"EUR"}');
}
