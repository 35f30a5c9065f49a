/** The handler: it checks who makes a request and where it comes from, and then routes it. */
import { ActorsOwner } from '../actors/actor-owners.ts';
import { InvalidConsoleOptionError } from '../errors/console.ts';
import { explainedText } from '../errors/short-text.ts';
import { WEB_LIMITS } from '../limits/web.ts';
import type { Clock } from '../ports.ts';
import { runContained } from '../system/no-context.ts';
import { bodyOf } from '../web/body.ts';
import { checkForm } from '../web/cross-site.ts';
import { inTime } from '../web/in-time.ts';
import { Rate } from '../web/rate.ts';
import { Refusal } from '../web/refusal.ts';
import { failureOf } from './access/failure.ts';
import {
  type ConsoleUser,
  checkUser,
  Forbidden,
  requireRight,
  seesMachine,
} from './access/user.ts';
import { loadAssets } from './assets.ts';
import { Drawings } from './drawing/drawings.ts';
import { ConsoleLog } from './log.ts';
import { type ConsoleOptions, checkOptions } from './options.ts';
import { type Place, placeAt, placeInQuery } from './protocol/place.ts';
import { type Live, NOW_HEADER } from './protocol/views.ts';
import { asset, json, jsonIfChanged, respond, shell } from './responses.ts';
import { ROUTES, type Route, type RouteCall } from './routes.ts';
import { Blockers } from './views/blockers.ts';
import { frameOf } from './views/overview.ts';
import { type ConsoleCluster, World } from './views/world.ts';

/**
 * A Fetch API request handler, which never rejects. `extra` is passed to the option `user`: with
 * `toNode` of `chartmesh/web`, it is the Node.js request.
 */
export type ConsoleHandler<TExtra = unknown> = (
  request: Request,
  extra?: TExtra,
) => Promise<Response>;

/**
 * Serves the console: a web application that shows the entities, actors and nodes of a cluster, and
 * lets operators act on entities. Pass it every request below `basePath`.
 *
 * The handler keeps no state about a browser, so any node or guest can serve any request. If the
 * handler runs on a guest, all actions except `send` work only if the nodes have
 * `guestsMayManage: true`.
 *
 * To draw the application's charts, the package `elkjs` must be installed. It runs in a worker
 * thread, so it does not block the node.
 *
 * See `docs/reference/console.md` for what the views and charts show, and for the load that the
 * console causes.
 *
 * @example
 * ```ts
 * import { createServer } from 'node:http';
 * import { Cluster } from 'chartmesh';
 * import { consoleHandler } from 'chartmesh/console';
 * import { toNode } from 'chartmesh/web';
 *
 * declare function staffNameOf(request: Request): Promise<string | null>;
 *
 * const ops = consoleHandler(Cluster, {
 *   basePath: '/ops',
 *   user: async (request) => {
 *     const id = await staffNameOf(request);
 *     return id === null ? null : { id, may: ['retry', 'resolve'] };
 *   },
 * });
 * createServer(toNode(ops)).listen(3000);
 * ```
 *
 * @throws InvalidConsoleOptionError
 */
export function consoleHandler<TExtra = unknown>(
  cluster: ConsoleCluster,
  options: ConsoleOptions<TExtra>,
): ConsoleHandler<TExtra> {
  const server = new ConsoleServer(cluster, options);
  return (request, extra) => server.handle(request, extra);
}

/**
 * The body limit is large enough for a batch of the longest keys, even if JSON escapes each of
 * their characters.
 */
const BODY_LIMITS = { ...WEB_LIMITS, bodyBytes: 2_097_152 };
const API: ReadonlyMap<string, Route> = new Map(
  Object.entries(ROUTES).map(([name, route]) => [`/api/${name}`, route]),
);

export class ConsoleServer {
  readonly #options: ConsoleOptions;
  readonly #showsCommands: boolean;
  readonly #base: string;
  readonly #clock: Clock;
  readonly #log: ConsoleLog;
  readonly #rate = new Rate(WEB_LIMITS);
  readonly #shared: Pick<RouteCall, 'world' | 'blockers' | 'drawings'>;

  /** @throws InvalidConsoleOptionError */
  constructor(cluster: ConsoleCluster, options: ConsoleOptions, { showsCommands = false } = {}) {
    const clock = ActorsOwner.internals(cluster?.actors)?.clock;
    if (!clock)
      throw new InvalidConsoleOptionError('the first argument must be a cluster or a guest');
    checkOptions(options);
    const world = new World(cluster, clock);
    const drawings = new Drawings({
      ready: async () => (await loadAssets()).drawings,
      failed: ({ id }, error) => this.#log.layoutFailed(id, explainedText(error, '', world.hide)),
      now: () => clock.now(),
    });
    this.#shared = { world, drawings, blockers: new Blockers(world) };
    this.#options = options;
    this.#showsCommands = showsCommands;
    this.#base = options.basePath.replace(/\/$/, '');
    this.#clock = clock;
    this.#log = new ConsoleLog(options.logger);
  }

  async handle(request: Request, extra: unknown): Promise<Response> {
    const url = new URL(request.url);
    const isApi = url.pathname.startsWith(`${this.#base}/api/`);
    // A context that `user` enters would otherwise stay with the code that called the handler.
    const routed = runContained(() => this.#route(request, url, extra));
    const response = await routed.catch((thrown: unknown) => {
      const { status, error } = failureOf(thrown, this.#shared.world.hide);
      return isApi ? json({ error }, status) : respond(`${error.message}\n`, 'text/plain', status);
    });
    response.headers.set(NOW_HEADER, `${Math.round(this.#clock.wallNow())}`);
    return response;
  }

  async #route(request: Request, { pathname, searchParams: query }: URL, extra: unknown) {
    const user = await this.#userOf(request, extra);
    if (!this.#rate.admits(user.id, this.#clock.now())) throw new Refusal('too_many_requests');
    if (!`${pathname}/`.startsWith(`${this.#base}/`)) {
      const advice = `the console has the basePath ${this.#base}, and this path is outside it\n`;
      return respond(advice, 'text/plain', 404);
    }
    // Some frameworks redirect each path to one with a trailing slash.
    const path = pathname.slice(this.#base.length).replace(/\/$/, '');
    const route = API.get(path);
    if (route?.method === 'POST') checkForm(request, false);
    else if (request.method !== 'GET' && request.method !== 'HEAD') {
      throw new Refusal('bad_request', {}, 405);
    }
    if (route) return this.#call(route, path.slice('/api/'.length), request, query, user);
    if (path === '/assets/script') return asset('script', await loadAssets(), query.get('v'));
    if (path === '/assets/style') return asset('style', await loadAssets(), query.get('v'));
    // Other sites may link to a page, since it has no data.
    if (placeAt(path, query)) return shell(this.#base, await loadAssets());
    throw new Refusal('missing');
  }

  /** @throws Refusal */
  async #userOf(request: Request, extra: unknown): Promise<ConsoleUser> {
    const timing = { limits: WEB_LIMITS, live: { clock: this.#clock } };
    try {
      const user = await inTime(this.#options.user(request, extra), '`user`', timing);
      if (user) checkUser(user);
      if (user) return user;
    } catch (error) {
      // The visitor may be anyone, so only the log gets the error.
      this.#log.loginFailed(explainedText(error, '', this.#shared.world.hide));
      throw new Refusal('failed');
    }
    throw new Refusal('unauthenticated');
  }

  async #call(
    route: Route,
    action: string,
    request: Request,
    query: URLSearchParams,
    user: ConsoleUser,
  ): Promise<Response> {
    const { world, blockers } = this.#shared;
    // The value `none` means that the user has typed the address, so no other site is involved.
    const site = request.headers.get('sec-fetch-site') ?? 'none';
    if (site !== 'none' && site !== 'same-origin') throw new Refusal('cross_origin');
    const place = placeInQuery(query);
    const use = { user: user.id, action, place, body: {} };
    try {
      authorize(user, route, place);
      if (route.method === 'POST') use.body = await bodyOf(request, BODY_LIMITS, this.#clock);
      const call = { ...this.#shared, user, place, query, scene: await world.sceneFor(user) };
      if (route.isView) return jsonIfChanged(await this.#live(route, call), request);
      const result = await route.run(call, use.body);
      const isAction = route.method === 'POST' && route.right !== null;
      if (isAction) for (const cache of [world, blockers]) cache.expire();
      if (route.right !== null) this.#log.succeeded(use, result);
      return json(result);
    } catch (error) {
      if (route.right !== null) this.#log.failed(use, failureOf(error, world.hide).error.message);
      throw error;
    }
  }

  async #live(route: Route, call: RouteCall): Promise<Live<object>> {
    const title = this.#options.title ?? 'Console';
    const content = route.run(call, undefined).then(
      (view) => ({ view }),
      (error: unknown) => ({ failure: failureOf(error, call.world.hide).error.message }),
    );
    const frame = { ...(await frameOf(call)), title, showsCommands: this.#showsCommands };
    return { frame, ...(await content) };
  }
}

/**
 * Checks that the user may use this route for this machine. A kind that the user may not see gets
 * the same refusal whether or not it exists.
 *
 * @throws Forbidden
 */
function authorize(user: ConsoleUser, { right, isClusterWide }: Route, { machine }: Place): void {
  if (right !== null) requireRight(user, right);
  if (isClusterWide && user.kinds !== undefined) throw new Forbidden('you may not see the cluster');
  if (machine !== undefined && !seesMachine(user, machine)) {
    throw new Forbidden('you may not see this kind');
  }
}
