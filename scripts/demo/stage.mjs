// Starts, kills and stops the processes of the demo, and leaves no process behind.
import { fileURLToPath } from 'node:url';
import { fork } from '../../harness/child-process.mjs';

const PROGRAM = fileURLToPath(new URL('node.mjs', import.meta.url));
const PATIENCE_MS = 8_000;
const LEAVE_MS = 3_000;

export class Stage {
  #players = new Map();
  #waiting = new Set();
  #onMove;
  #onPeer;
  #args;

  /**
   * `onMove(name, message)` is called for every transition of a chart, and `onPeer` whenever a node
   * reports another as up or down. All nodes get `args`.
   */
  constructor({ onMove, onPeer }, args = []) {
    this.#args = args;
    this.#onMove = onMove;
    this.#onPeer = onPeer;
    // The end of this process ends all child processes.
    process.on('exit', () => {
      for (const { child } of this.#players.values()) child.kill('SIGKILL');
    });
  }

  /** Starts or restarts a node. Resolves once the node is running. */
  async start(name, port, seeds) {
    const args = ['--name', name, '--port', String(port), ...seeds.flatMap((s) => ['--seed', s])];
    const child = fork(PROGRAM, [...args, ...this.#args], {
      execArgv: [
        // Some releases of Node.js warn that their SQLite is new.
        '--disable-warning=ExperimentalWarning',
      ],
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    const player = {
      name,
      child,
      startedAtMs: clockMs(),
      id: null,
      /**
       * The connected peers by name, each with the time of the connection and the uid of its run.
       */
      peers: new Map(),
      downs: [],
      failure: null,
      exitCode: undefined,
    };
    this.#players.set(name, player);
    child.on('message', (message) => this.#heard(player, message));
    child.on('exit', (code, signal) => {
      player.exitCode = code ?? signal;
      this.#look();
    });
    await this.until(`node ${name} is running`, () => {
      if (player.failure !== null) throw new Error(`node ${name} did not start: ${player.failure}`);
      if (player.exitCode !== undefined) throw new Error(`node ${name} ended (${player.exitCode})`);
      return player.id !== null;
    });
    return player;
  }

  /**
   * Resolves to the first truthy result of `check`, called after every message of a child process.
   */
  until(what, check, patienceMs = PATIENCE_MS) {
    return new Promise((resolve, reject) => {
      const look = () => {
        try {
          const answer = check();
          if (answer) finish(() => resolve(answer));
        } catch (error) {
          finish(() => reject(error));
        }
      };
      const finish = (end) => {
        clearTimeout(timer);
        this.#waiting.delete(look);
        end();
      };
      const timer = setTimeout(
        () => finish(() => reject(new Error(`waited ${patienceMs / 1_000} s for: ${what}`))),
        patienceMs,
      );
      this.#waiting.add(look);
      look();
    });
  }

  /** Stops all nodes, and kills those that do not exit in time. */
  async end() {
    const living = [...this.#players.values()].filter(({ exitCode }) => exitCode === undefined);
    for (const { child } of living) {
      if (child.connected) child.send('stop');
    }
    const haveEnded = () => living.every(({ exitCode }) => exitCode !== undefined);
    await this.until('all processes end', haveEnded, LEAVE_MS).catch(() => {
      for (const { child } of living) child.kill('SIGKILL');
    });
  }

  #heard(player, message) {
    switch (message.type) {
      case 'move':
        this.#onMove(player.name, message);
        break;
      case 'running':
        player.id = message.id;
        break;
      case 'failed':
        player.failure = message.message;
        break;
      case 'life':
        player.peers.set(nameOf(message.id), { upAtMs: null, uid: message.uid });
        break;
      case 'up': {
        const peer = player.peers.get(nameOf(message.id));
        player.peers.set(nameOf(message.id), { uid: '', ...peer, upAtMs: message.atMs });
        this.#onPeer(player.name, message);
        break;
      }
      case 'down':
        player.peers.delete(nameOf(message.id));
        player.downs.push({ name: nameOf(message.id), ...message });
        this.#onPeer(player.name, message);
        break;
      default:
    }
    this.#look();
  }

  #look() {
    for (const look of [...this.#waiting]) look();
  }
}

/** The time of the last connection in a complete mesh; null for an incomplete mesh. */
export function meshedAtMs(players) {
  const ups = players.flatMap((player) =>
    players
      .filter((other) => other !== player)
      .map((other) => player.peers.get(other.name)?.upAtMs ?? null),
  );
  return ups.includes(null) ? null : Math.max(...ups);
}

/** The time and reason of the last report that `name` is down; null while a report is missing. */
export function downAt(players, name) {
  const downs = players.map((player) => player.downs.findLast((down) => down.name === name));
  if (downs.includes(undefined)) return null;
  return { atMs: Math.max(...downs.map(({ atMs }) => atMs)), reason: downs[0].reason };
}

/** A monotonic time, comparable between the processes of a machine, unlike `performance.now()`. */
export function clockMs() {
  return Number(process.hrtime.bigint()) / 1e6;
}

function nameOf(id) {
  return id.split('@')[0];
}
