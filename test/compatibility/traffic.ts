/**
 * An application with a service, rooms, jobs and a web handler, and its continuous load. A lane is a
 * loop that sends the numbers 0, 1, 2 and so on to one target, and waits for each reply.
 */
import type { AddressInfo } from 'node:net';
import type * as Client from '../../src/client/index.ts';
import type * as Web from '../../src/web/index.ts';
import type { App, AppScene } from './app.ts';

export type TrafficApp = App<ReturnType<typeof trafficProgram>>;
export type Target = 'service' | 'room' | 'job' | 'entity' | 'page';

/**
 * A node serves everything, and a guest only calls. A room or an entity lists the numbers that it
 * gets, and the service and the jobs record theirs. The guest's process also plays a browser page.
 */
export async function trafficProgram(scene: AppScene) {
  const { build, name, isGuest, cluster, actors, durable, machine, xstate, load, record } = scene;
  const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
  type Item = { lane: string; n: number };
  const list = xstate.createMachine({
    types: {} as {
      context: { numbers: number[]; builds: string[] };
      events: { type: 'add'; n: number };
    },
    context: { numbers: [], builds: [] },
    on: {
      add: {
        actions: xstate.assign(({ context, event }) => ({
          numbers: [...context.numbers, event.n],
          builds: [...new Set([...context.builds, build])],
        })),
      },
    },
  });
  const work = async ({ lane, n }: Item) => {
    await pause(10);
    record(lane, `${n}`);
  };
  const job = machine
    .sequence<Item>()
    .step('work', ({ input }) => work(input))
    .done();
  const jobs = durable.entities(cluster, durable.defineKind({ name: 'jobs', machine: job }));
  const lists = durable.entities(
    cluster,
    durable.defineKind({ name: 'lists', machine: list, input: () => undefined }),
  );
  const rooms = isGuest ? null : scene.rooms(cluster, { name: 'tables', machine: list });
  await Promise.all([jobs.started, lists.started]);

  async function listen(): Promise<string> {
    const { expose, toNode, web } = await load<typeof Web>('web');
    const schema = {
      '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
    };
    const rules: object = {
      read: () => true,
      send: () => true,
      view: ({ context }: { context: object }) => context,
      events: { add: schema },
    };
    const api = web({
      caller: () => ({ id: 'ann' }),
      limits: { requestBurst: 100_000 },
      kinds: { lists: expose(lists, rules as never) },
    });
    const server = process.getBuiltinModule('node:http').createServer(toNode(api));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }
  if (!isGuest) await actors.serve('worker', { work });
  const address = isGuest ? '' : await listen();

  // Like a load balancer, this passes the requests of the page to the given nodes in turn.
  let [backends, requests] = [[] as readonly string[], 0];
  const balance = (url: unknown, init?: RequestInit) =>
    fetch(String(url).replace('localhost', `${backends[requests++ % backends.length]}`), init);
  const { connect } = await load<typeof Client>('client');
  const client = connect<Web.Handler>('http://localhost', { fetch: balance });
  const page = (lane: string) => client.entity('lists', lane);

  const patient = { timeoutMs: 30_000 };
  const senders: Record<Target, (item: Item) => Promise<unknown> | undefined> = {
    service: (item) => actors.service('worker').ask('work', item, patient),
    room: ({ lane, n }) => rooms?.get(lane).ask({ type: 'add', n }, patient),
    job: (item) => jobs.create(`${item.lane} ${item.n}`, item, patient),
    entity: ({ lane, n }) => lists.get(lane).ask({ type: 'add', n }, patient),
    page: ({ lane, n }) => page(lane).ask({ type: 'add', ...{ n } }, patient),
  };
  const counts: Record<string, number> = {};
  const failures: string[] = [];
  let lanes: Promise<void>[] = [];
  let isOn = true;

  async function run(target: Target): Promise<void> {
    const lane = `${target} of ${isGuest ? `guest ${build}` : name}`;
    counts[lane] = 0;
    if (target === 'room') await rooms?.create(lane, undefined, patient);
    if (target === 'page') {
      await lists.create(lane, undefined, patient);
      page(lane).subscribe(() => {});
    }
    for (let n = 0; isOn; n += 1) {
      await senders[target]({ lane, n })?.catch((error) => failures.push(`${lane}: ${error}`));
      counts[lane] = n + 1;
      // This leaves CPU time for the nodes that start and stop meanwhile.
      await pause(40);
    }
  }

  return {
    address,
    /** How many numbers each lane has sent, and the errors of all lanes. */
    progress: { counts, failures },
    route(addresses: readonly string[]) {
      backends = addresses;
    },
    start(targets: readonly Target[]) {
      lanes = targets.map(run);
    },
    async stop() {
      isOn = false;
      await Promise.all(lanes);
    },
    contextOf: async (lane: string) =>
      (await (lane.startsWith('room') ? rooms : lists)?.get(lane).snapshot())?.context,
    shownOn: (lane: string) => page(lane).getSnapshot().context,
  };
}
