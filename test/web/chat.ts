/** A chat on a simulated node, whose step reports what the test dictates. */
import { onTestFinished } from 'vitest';
import { setup } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind, type EntitiesOf, entities } from '../../src/durable/index.ts';
import { step } from '../../src/machine.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { expose, web } from '../../src/web/index.ts';
import { callerOf, framesOf, requestOf } from './web-nodes.ts';

export const TRANSCRIPT = 'all that was said before';

interface Report {
  readonly text: string | undefined;
  readonly token: string;
}

/** The running attempt. */
const attempt = { report: (_report: Report) => {}, end: (_error?: Error) => {} };

const write = step(
  ({ report }) =>
    new Promise<void>((resolve, reject) => {
      attempt.report = report;
      attempt.end = (error) => (error ? reject(error) : resolve());
    }),
  { minDelayMs: 10 },
);
const audit = step(({ report }) => new Promise(() => report('audit begun')));

export const machine = setup({ actors: { write, audit } }).createMachine({
  context: { transcript: TRANSCRIPT },
  initial: 'writing',
  states: {
    writing: { invoke: [{ src: 'write', onDone: 'written' }, { src: 'audit' }] },
    written: {},
  },
});
const kind = defineKind({ name: 'chats', machine });

/**
 * Ann may see the progress text, Bob may read the chat but not its progress, and Eve may read
 * nothing.
 */
function apiOf(chats: EntitiesOf<typeof kind>) {
  const exposed = expose(chats, {
    read: ({ caller }) => caller.id !== 'eve',
    view: ({ context }) => context,
    progress: {
      write: ({ caller, progress }: { caller: { id: string }; progress: Report }) =>
        caller.id === 'bob' ? undefined : progress.text,
    },
  });
  return web({ caller: callerOf, kinds: { chats: exposed } });
}

export class Chat {
  readonly sim = createSimulation({ seed: 1, nodes: 1 });
  readonly chats: EntitiesOf<typeof kind>;
  readonly #api: ReturnType<typeof apiOf>;
  readonly #subscriptions: { unsubscribe(): void }[] = [];

  private constructor() {
    this.sim.start();
    this.chats = entities(this.sim.node('n1').cluster, kind);
    this.#api = apiOf(this.chats);
  }

  static async open(): Promise<Chat> {
    const chat = new Chat();
    onTestFinished(async () => {
      for (const each of chat.#subscriptions) each.unsubscribe();
      chat.#api.close();
      await chat.sim.dispose();
    });
    await chat.sim.settle(chat.chats.create('c'));
    await chat.sim.advance(1_500);
    return chat;
  }

  async report(text: string | undefined): Promise<void> {
    attempt.report({ text, token: 't0p' });
    await this.sim.advance(1_500);
  }

  async end(error?: Error): Promise<void> {
    attempt.end(error);
    await this.sim.advance(1_500);
  }

  async watch(user: string) {
    const request = requestOf('watch', { entities: [{ kind: 'chats', key: 'c' }] }, { user });
    const frames = framesOf(await this.sim.settle(this.#api(request)));
    await this.sim.advance(500);
    return frames;
  }

  /**
   * Opens a client for the user. `open` is the `connect` function, which may come from another
   * build.
   */
  async page(user: string, open = connect) {
    const client = open<ReturnType<typeof apiOf>>('http://chat.test/api', {
      headers: () => ({ user }),
      fetch: (url, init) => this.#api(new Request(url, init)),
      clock: this.sim.clock,
      random: seededRandom(1),
    });
    const entity = client.entity('chats', 'c');
    this.#subscriptions.push(entity.subscribe(() => {}));
    await this.sim.advance(500);
    return entity;
  }
}
