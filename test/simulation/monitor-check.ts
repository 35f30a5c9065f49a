/**
 * N2: a monitor reports the end of its actor eventually, only once, and never falsely. It reports
 * `node_down` only if its node has lost the actor's node, or is itself stopping.
 */
import type { Ref } from '../../src/actors/refs/ref.ts';
import type { Monitor } from '../../src/api/monitoring.ts';
import { ClusterError } from '../../src/errors.ts';
import type { Down } from '../../src/index.ts';
import type { Life } from './life.ts';
import type { Target } from './mail.ts';
import type { Scene } from './scene.ts';
import type { Watch } from './watch.ts';

interface TrackedMonitor {
  readonly number: number;
  readonly watch: Watch;
  readonly life: Life;
  readonly target: Target;
  /**
   * Whether, when the monitor was created, its node was not connected to the run of the node that
   * hosts the actor.
   */
  readonly wasApart: boolean;
  state: 'open' | 'told' | 'ended';
}

export class MonitorCheck {
  readonly #scene: Scene;
  readonly #open = new Set<TrackedMonitor>();
  #count = 0;
  #told = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** The number of actor terminations that monitors have reported so far. */
  get told(): number {
    return this.#told;
  }

  /** Returns a function that stops the monitor, or null if no more monitors can be created. */
  begin(watch: Watch, life: Life, ref: Ref, target: Target): (() => void) | null {
    const line = life.lines.get(target.nodeId);
    const wasApart = line === undefined || line.uid !== target.uid || line.isClosed;
    this.#count += 1;
    const tracked: TrackedMonitor = {
      ...{ number: this.#count, watch, life, target, wasApart, state: 'open' },
    };
    try {
      const monitor = watch.cluster.actors.monitor(ref, (down) => this.#hears(tracked, down));
      this.#open.add(tracked);
      return () => this.#end(tracked, monitor);
    } catch (error) {
      if (!ClusterError.is(error)) this.#note(tracked, `cannot be made: ${String(error)}`);
      return null;
    }
  }

  /** Monitors of dead actors that have not fired; the notification may be in transit. */
  unheard(): ReadonlyMap<string, string> {
    const gone = this.#present().filter(({ target }) => !this.#isRunning(target));
    return new Map(gone.map((tracked) => [`monitor ${tracked.number}`, described(tracked)]));
  }

  /** After all nodes have stopped: describes a monitor that has not fired, if there is one. */
  untold(): string | undefined {
    const [tracked] = this.#present();
    return tracked && described(tracked);
  }

  #hears(tracked: TrackedMonitor, { reason, ref }: Down): void {
    const { target, life, wasApart, state } = tracked;
    const wrong = (what: string) => this.#note(tracked, `tells ${reason}, ${what}`);
    if (state !== 'open') return wrong(`when it was ${state} already`);
    tracked.state = 'told';
    this.#open.delete(tracked);
    this.#told += 1;
    if (ref.uid !== target.uid || ref.number !== target.number) wrong(`but of ${ref.id}`);
    const isApart = wasApart || life.isOver || life.lostUids.has(target.uid);
    if (reason !== 'node_down') {
      if (this.#isRunning(target)) wrong('while it runs');
    } else if (!isApart) wrong('though its node was not lost');
  }

  #end(tracked: TrackedMonitor, monitor: Monitor): void {
    monitor.stop();
    if (tracked.state === 'open') tracked.state = 'ended';
    this.#open.delete(tracked);
  }

  /** The open monitors of processes that still exist. */
  #present(): readonly TrackedMonitor[] {
    for (const tracked of this.#open) {
      const { watch } = tracked;
      if (this.#scene.watchOf(watch.member.index) !== watch) this.#open.delete(tracked);
    }
    return [...this.#open];
  }

  #isRunning({ index, uid, number }: Target): boolean {
    return this.#scene.members[index]?.hosts(uid, number) === true;
  }

  #note(tracked: TrackedMonitor, what: string): void {
    this.#scene.note(tracked.watch.member, 'N2', `${described(tracked)}: ${what}`);
  }
}

function described({ target: { role, nodeId, number, uid }, life }: TrackedMonitor): string {
  return `the monitor of ${life.id} of ${role} ${nodeId}#${number} (${uid})`;
}
