// The pages of the soak. Each method throws if a page shows a wrong state.
import { connect } from '../../dist/client/index.js';
import { until } from '../entities/pacing.mjs';
import { scriptOf } from './jobs.mjs';

export class Pages {
  #urls;
  #regular;
  #lobby;
  #subscription;
  #clicks = 0;

  constructor(urls) {
    this.#urls = urls;
    this.#regular = this.#connect('regular', 0);
    this.#lobby = this.#regular.entity('tables', 'lobby');
  }

  /** One page and one room last for the whole run, so that what they retain adds up. */
  async open() {
    await this.#lobby.create();
    this.#subscription = this.#lobby.subscribe(() => {});
  }

  async watchJob(number) {
    const { kind, endings } = scriptOf(number);
    const client = number % 2 === 0 ? this.#regular : this.#connect(`reader-${number}`, 1);
    const job = client.entity(kind, String(number));
    await shows(`${kind}/${number}`, job, ({ value }) => endings.endsWith(value));
  }

  /** Each visitor is a new caller, who leaves a receipt in the room. */
  async visit(number) {
    const user = `visitor-${number}`;
    const lobby = this.#connect(user, number).entity('tables', 'lobby');
    await lobby.ask({ type: 'click' });
    this.#clicks += 1;
    await shows('tables/lobby', lobby, ({ context }) => context?.online.includes(user));
  }

  async close() {
    await shows(
      'tables/lobby',
      this.#lobby,
      ({ context }) => context?.clicks === this.#clicks && context.online.join() === 'regular',
    ).finally(() => this.#subscription.unsubscribe());
  }

  #connect(user, number) {
    const url = this.#urls[number % this.#urls.length];
    return connect(`${url}/api`, { headers: () => ({ 'x-user': user }) });
  }
}

export async function pollConsole(url, turn, number) {
  const kind = `machine=entity:${scriptOf(number).kind}`;
  const routes = ['overview', 'limits', `machine?${kind}`, `instance?${kind}&key=${number}`];
  const response = await fetch(`${url}/console/api/${routes[turn % routes.length]}`);
  const body = await response.text();
  if (!response.ok) throw new Error(`the console answers ${response.status}: ${body}`);
}

async function shows(name, entity, isRight) {
  const subscription = entity.subscribe(() => {});
  await until(() => isRight(entity.getSnapshot()), 500);
  const snapshot = entity.getSnapshot();
  subscription.unsubscribe();
  if (!isRight(snapshot))
    throw new Error(`the page of ${name} is stale: ${JSON.stringify(snapshot)}`);
}
