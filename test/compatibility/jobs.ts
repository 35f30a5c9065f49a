/**
 * A program with limits, progress reports, deferred events and sorts, for releases since 0.2.0.
 */
import { expect } from 'vitest';
import type { App, AppScene } from './app.ts';
import type { MixedCluster } from './mixed-cluster.ts';
import { expectAudit } from './orders.ts';

export type JobsApp = App<ReturnType<typeof jobsProgram>>;

/**
 * The step of `work` holds one of two permits until the process calls `open`. The step of `mail`
 * may start three times a day. Both states defer `note`. The default of `graceMs` lets a node on a
 * busy machine keep its permits.
 */
export async function jobsProgram(scene: AppScene, graceMs = 600_000) {
  const { build, cluster, durable, machine, xstate, isGuest, record } = scene;
  const dayMs = 86_400_000;
  let open = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });

  const work = machine.step<string, string, string>(
    async ({ input, progress, report }) => {
      record('start', input);
      report(progress ?? `begun by ${build}`);
      await opened;
      record('end', input);
      return `${progress ?? 'whole'}, ended by ${build}`;
    },
    {
      limit: machine.limit('work', { concurrency: 2, graceMs }),
      group: ({ input }) => input,
      timeoutMs: dayMs,
    },
  );
  const mail = machine.step<string, string>(async () => `mailed by ${build}`, {
    limit: machine.limit('mail', { rate: { count: 3, perMs: dayMs }, graceMs }),
  });

  type Context = { key: string; cents: number; log: string[] };
  type Event = { type: 'work' | 'mail' | 'close' } | { type: 'note'; text: string };
  const logged = (context: Context, line: string) => ({ log: [...context.log, line] });
  const setup = xstate.setup({
    types: {} as { context: Context; events: Event; input: Omit<Context, 'log'> },
    actors: { work, mail },
    actions: {
      log: xstate.assign(({ context }, line: string) => logged(context, line)),
      count: machine.reply(({ context }) => context.log.length),
    },
  });
  const running = (src: 'work' | 'mail') =>
    setup.createStateConfig({
      meta: { defer: ['note'] },
      invoke: {
        src,
        input: ({ context }: { context: Context }) => context.key,
        onDone: {
          target: 'open',
          actions: {
            type: 'log',
            params: ({ event }: { event: { output: string } }) => event.output,
          },
        },
      },
    });
  const kind = durable.defineKind({
    name: 'jobs',
    machine: setup.createMachine({
      context: ({ input }) => ({ ...input, log: [] }),
      initial: 'open',
      states: {
        open: {
          on: {
            note: { actions: [{ type: 'log', params: ({ event }) => event.text }, 'count'] },
            work: 'working',
            mail: 'mailing',
            close: 'closed',
          },
        },
        working: running('work'),
        mailing: running('mail'),
        closed: { type: 'final' },
      },
      output: ({ context }) => context.log,
    }),
    history: { keepMs: dayMs },
    feeds: ['audit'],
    ...(build === '0.2.0' ? {} : { maxDeferred: 1_000 }),
    sort: { cents: { by: ({ context }) => context.cents } },
  });

  const served = isGuest ? null : durable.entities(cluster, kind);
  const jobs = served ?? durable.entities<typeof kind>(cluster, { name: 'jobs' });
  await jobs.started;
  return {
    jobs,
    open: () => open(),
    /** Copies each transition into the table `audit`. */
    consume: () =>
      void served?.feed('audit', async ({ key, seq, event }, tx) => {
        await tx.query('insert into audit values ($1, $2, $3)', [key, seq, event.type]);
      }),
    check: async () => durable.check(kind, { store: await scene.newStore() }),
  };
}

/** Calls to the jobs, made by this process. */
export function jobsAt({ call }: JobsApp) {
  const snapshot = (key: string) => call(({ jobs }, id) => jobs.get(id).snapshot(), key);
  const patient = { timeoutMs: 30_000 };
  return {
    create: (key: string, cents = 0) =>
      call(
        async ({ jobs }, input, options) => void (await jobs.create(input.key, input, options)),
        ...([
          { key, cents },
          { ...patient, ifExists: 'keep' },
        ] as const),
      ),
    ask: (key: string, type: 'work' | 'mail' | 'close') =>
      call(
        ({ jobs }, id, event, options) => jobs.get(id).ask(event, options),
        ...([key, { type }, patient] as const),
      ),
    /** The text is the idempotency key. */
    note: (how: 'ask' | 'post', key: string, text: string) =>
      call(
        ({ jobs }, isPost, id, event, options): Promise<unknown> =>
          isPost ? jobs.get(id).post(event, options) : jobs.get(id).ask(event, options),
        ...([how === 'post', key, { type: 'note', text }, { ...patient, once: text }] as const),
      ),
    result: (key: string) => call(({ jobs }, id) => jobs.get(id).result(), key),
    history: (key: string) => call(({ jobs }, id) => jobs.get(id).history(), key),
    /** Returns one page of keys, sorted by descending `cents`. */
    dearest: (limit: number, after?: string) =>
      call(
        async ({ jobs }, page) => {
          const listed = await jobs.list({ sort: 'cents', descending: true, ...page });
          return { keys: listed.map(({ key }) => key), cursor: listed.at(-1)?.cursor };
        },
        { limit, after },
      ),
    step: async (key: string) => (await snapshot(key))?.steps?.[0],
    log: async (key: string) => (await snapshot(key))?.context.log,
  };
}

/** Expects the feed to have delivered each entry of each history exactly once. */
export async function expectAuditOfJobs(site: MixedCluster, app: JobsApp): Promise<void> {
  const { dearest, history } = jobsAt(app);
  const histories = await Promise.all((await dearest(100)).keys.map(history));
  await expectAudit(site, histories.flat());
}

/**
 * Resolves when the entities have processed all posts, which means that deferred ones are stored.
 */
export async function postsTaken(site: MixedCluster): Promise<void> {
  const posts = () => site.query(`select key from chartmesh_inbox where kind = 'jobs'`);
  await expect.poll(posts).toEqual([]);
}
