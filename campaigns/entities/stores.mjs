// The stores of the campaign, and a store that loses replies.
import pg from 'pg';
import { postgresStore, StoreError, sqliteStore } from '../../dist/durable/index.js';

export function storeOf({ postgres, sqlite }) {
  return sqlite === undefined ? postgresStore(new pg.Pool(postgres)) : sqliteStore(sqlite);
}

/** While `isBlocked` holds, TCP dials get no answer, as behind a firewall. */
export function withoutTcp(network, isBlocked) {
  return { ...network, dial: (to, done) => (isBlocked() ? () => {} : network.dial(to, done)) };
}

/** Loses the replies to some reads and writes, and can stop the process right after a write. */
export class FaultyStore {
  /** The process is paused after the next write of the entity with this key. */
  stopsAfterWrite = null;
  #store;
  #lossRate;

  constructor(store, lossRate = 0) {
    this.#store = store;
    this.#lossRate = lossRate;
  }

  get name() {
    return this.#store.name;
  }

  get spansMachines() {
    return this.#store.spansMachines;
  }

  addressOf = (...args) => this.#store.addressOf(...args);
  records = (...args) => this.#store.records(...args);
  clustersWith = (...args) => this.#store.clustersWith(...args);
  retentionOf = (...args) => this.#store.retentionOf(...args);
  leasesOf = (...args) => this.#store.leasesOf(...args);

  async open(cluster, clock, options) {
    const session = await this.#store.open(cluster, clock, options);
    const lossy = (method) => async (request) => {
      const answer = await session[method](request);
      if (Math.random() < this.#lossRate) throw new StoreError(this.name, 'timeout', 'unknown');
      return answer;
    };
    const write = lossy('write');
    const changed = {
      read: lossy('read'),
      write: async (request) => {
        const answer = await write(request);
        if (this.stopsAfterWrite === request.key) {
          this.stopsAfterWrite = null;
          await new Promise((resolve) => process.send({ type: 'frozen' }, resolve));
          process.kill(process.pid, 'SIGSTOP');
          // The signal arrives with the next turn at the latest.
          await new Promise((resolve) => setTimeout(resolve, 1));
        }
        return answer;
      },
    };
    return new Proxy(session, {
      get: (target, name) => {
        const value = changed[name] ?? Reflect.get(target, name, target);
        return typeof value === 'function' && !(name in changed) ? value.bind(target) : value;
      },
    });
  }
}
