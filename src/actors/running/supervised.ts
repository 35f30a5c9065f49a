import type { Clock, Random, Timer } from '../../ports.ts';
import type { ActorHost, ActorState, EndReason, LocalActor } from '../association/actor-table.ts';
import type { ReplyTo, Sender } from '../association/reply-to.ts';
import type { Launch } from './launch.ts';
import { judgeEnd, type RestartPolicy } from './restart-policy.ts';

/** How long a restart waits for the ended actor's last work. After that it starts anyway. */
const MAX_END_MS = 30_000;

export interface Supervision {
  readonly launch: Launch;
  readonly policy: RestartPolicy;
  readonly clock: Clock;
  readonly random: Random;
  /** The actor has ended, and will be started again. */
  restarting(error: unknown): void;
  /** Called right before the restart. `message` is the message that has caused the error. */
  restarted(error: unknown, message: unknown): void;
}

export function supervised(supervision: Supervision): Launch {
  if (supervision.policy.when === 'never') return supervision.launch;
  return (host, ready) => new SupervisedActor(supervision, host).start(ready);
}

/** Restarts an actor under the same number. The host is notified only of the final end. */
class SupervisedActor implements LocalActor {
  readonly #supervision: Supervision;
  readonly #host: ActorHost;
  /** The running actor, or after the end the last actor. */
  #current: LocalActor | null = null;
  #restarts: readonly number[] = [];
  #timer: Timer = null;
  /** Reports the first start. Null after that. */
  #started: (() => void) | null = null;
  #isOver = false;
  #onChange: (() => void) | null = null;
  #unobserve: (() => void) | null = null;

  constructor(supervision: Supervision, host: ActorHost) {
    this.#supervision = supervision;
    this.#host = host;
  }

  /** A failed first start is not retried, because no node has a reference to the actor yet. */
  start(ready: (localActor: LocalActor) => void): void {
    this.#started = () => {
      this.#started = null;
      ready(this);
    };
    this.#begin(() => this.#started?.());
  }

  receive(message: unknown, from: Sender): void {
    if (this.#current) this.#current.receive(message, from);
    else this.#host.deadLetter('restarting', message, from);
  }

  receiveAsk(message: unknown, replyTo: ReplyTo, from: Sender): void {
    if (this.#current) this.#current.receiveAsk(message, replyTo, from);
    else replyTo.fail('busy', 'no');
  }

  mailboxLength(): number {
    return this.#current?.mailboxLength?.() ?? 0;
  }

  unfinishedSends(): number {
    return this.#current?.unfinishedSends?.() ?? 0;
  }

  markSends(): (() => boolean) | undefined {
    return this.#current?.markSends?.();
  }

  snapshot(): ActorState | null {
    return this.#current?.snapshot() ?? null;
  }

  observe(changed: () => void): () => void {
    this.#onChange = changed;
    this.#unobserve = this.#current?.observe?.(changed) ?? null;
    return () => {
      this.#unobserve?.();
      this.#unobserve = null;
      this.#onChange = null;
    };
  }

  stop(error?: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#supervision.clock.clearTimeout(this.#timer);
    this.#current?.stop(error);
    this.#host.ended(error === undefined ? 'stopped' : 'error', error);
  }

  #begin(ready: () => void): void {
    const host: ActorHost = {
      ended: (reason, detail, message) => this.#ended(reason, detail, message),
      logException: (exception) => this.#host.logException?.(exception),
      deadLetter: (why, message, from, error) => this.#host.deadLetter(why, message, from, error),
      threw: (error) => this.#host.threw(error),
    };
    this.#supervision.launch(host, (localActor) => {
      // The actor was stopped during its start.
      if (this.#isOver) return localActor.stop();
      this.#current = localActor;
      ready();
    });
  }

  #ended(reason: EndReason, detail: unknown, message: unknown): void {
    if (this.#isOver) return;
    const { clock, policy, random, restarting } = this.#supervision;
    // An actor that finishes during its start counts as started, and is restarted.
    if (reason === 'normal' && policy.when === 'always') this.#started?.();
    if (this.#started) return this.#end(reason, detail, message);
    // `#started` stops the actor if the spawner has given up meanwhile.
    if (this.#isOver) return;
    const error = reason === 'error' ? detail : undefined;
    const verdict = judgeEnd(policy, this.#restarts, reason, clock.now(), random.float());
    if (verdict.does === 'end') return this.#end(reason, detail, message);
    if (verdict.does === 'give_up') {
      return this.#end(
        'error',
        error ??
          new Error('the actor ended too often to be restarted again, though without an error'),
        message,
      );
    }
    const former = this.#current;
    this.#current = null;
    this.#unobserve = null;
    this.#restarts = verdict.restarts;
    const restart = () => this.#afterEnd(former, () => this.#restart(error, message));
    this.#timer = clock.setTimeout(restart, verdict.delayMs);
    restarting(error);
  }

  #afterEnd(former: LocalActor | null, run: () => void): void {
    const settled = former?.settled?.();
    if (settled === undefined) return run();
    let hasRun = false;
    const once = () => {
      if (hasRun || this.#isOver) return;
      hasRun = true;
      this.#supervision.clock.clearTimeout(this.#timer);
      run();
    };
    this.#timer = this.#supervision.clock.setTimeout(once, MAX_END_MS);
    void settled.then(once);
  }

  #restart(error: unknown, message: unknown): void {
    this.#timer = null;
    this.#supervision.restarted(error, message);
    // A listener may have stopped the actor.
    if (this.#isOver) return;
    this.#begin(() => {
      if (this.#onChange === null) return;
      this.#unobserve = this.#current?.observe?.(this.#onChange) ?? null;
      this.#onChange();
    });
  }

  #end(reason: EndReason, detail: unknown, message: unknown): void {
    this.#isOver = true;
    this.#host.ended(reason, detail, message);
  }
}
