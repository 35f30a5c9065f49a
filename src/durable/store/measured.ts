import { StoreError } from '../../errors/stores.ts';
import type { Clock, Counters } from '../../ports.ts';
import type { EntityName, StoreSession } from './entity-store.ts';

/** Hears how each call of a session ends. Reads and writes name their entity. */
export interface CallWatch {
  succeeded(operation: string, entity?: EntityName): void;
  failed(operation: string, error: unknown, entity?: EntityName): void;
}

/** The same session, with its calls watched. While somebody measures, they are timed, too. */
export function measured(
  session: StoreSession,
  { clock, counters }: { readonly clock: Clock; readonly counters: Counters },
  watch: CallWatch,
): StoreSession {
  const timed = <T>(operation: string, call: () => Promise<T>, entity?: EntityName): Promise<T> => {
    const { probe } = counters;
    const sentAt = probe ? clock.now() : 0;
    const answered = call();
    answered.then(
      () => {
        watch.succeeded(operation, entity);
        probe?.store(operation, 'ok', clock.now() - sentAt);
      },
      (error: unknown) => {
        watch.failed(operation, error, entity);
        probe?.store(
          operation,
          StoreError.is(error) ? error.reason : 'failed',
          clock.now() - sentAt,
        );
      },
    );
    return answered;
  };
  return {
    id: session.id,
    join: (...args) => timed('join', () => session.join(...args)),
    renew: (life) => timed('renew', () => session.renew(life)),
    end: (life, beat) => timed('end', () => session.end(life, beat)),
    shards: () => timed('shards', () => session.shards()),
    claim: (life, shards) => timed('claim', () => session.claim(life, shards)),
    give: (to, shards) => timed('give', () => session.give(to, shards)),
    mark: (life) => timed('mark', () => session.mark(life)),
    read: (request) => timed('read', () => session.read(request), request),
    write: (request) => timed('write', () => session.write(request), request),
    due: (...args) => timed('due', () => session.due(...args)),
    waitingKinds: () => timed('waitingKinds', () => session.waitingKinds()),
    waiting: (query) => timed('waiting', () => session.waiting(query)),
    park: (...args) => timed('park', () => session.park(...args)),
    pack: (...args) => timed('pack', () => session.pack(...args)),
    unpack: (...args) => timed('unpack', () => session.unpack(...args)),
    post: (row) => timed('post', () => session.post(row)),
    takeDead: (taking) => timed('takeDead', () => session.takeDead(taking)),
    history: (query) => timed('history', () => session.history(query)),
    keepHistory: (...args) => timed('keepHistory', () => session.keepHistory(...args)),
    deadLetters: (...args) => timed('deadLetters', () => session.deadLetters(...args)),
    list: (query) => timed('list', () => session.list(query)),
    states: (kind) => timed('states', () => session.states(kind)),
    count: (kind) => timed('count', () => session.count(kind)),
    trouble: (query) => timed('trouble', () => session.trouble(query)),
    stays: (query) => timed('stays', () => session.stays(query)),
    versions: (query) => timed('versions', () => session.versions(query)),
    find: (search) => timed('find', () => session.find(search)),
    scanShapes: (...args) => timed('scanShapes', () => session.scanShapes(...args)),
    shapes: (kind) => timed('shapes', () => session.shapes(kind)),
    noteShapes: (...args) => timed('noteShapes', () => session.noteShapes(...args)),
    clean: (now) => timed('clean', () => session.clean(now)),
    feedLag: () => timed('feedLag', () => session.feedLag()),
    firstSteps: (...args) => timed('firstSteps', () => session.firstSteps(...args)),
    endFeed: (...args) => timed('endFeed', () => session.endFeed(...args)),
    dropSteps: (queue) => timed('dropSteps', () => session.dropSteps(queue)),
    beginFeed: (...args) => session.beginFeed(...args),
    enlist: (entry) => session.enlist(entry),
    delist: (uid) => session.delist(uid),
    nodes: () => session.nodes(),
    close: () => session.close(),
  };
}
