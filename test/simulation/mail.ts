/**
 * I7 and I8: tracks messages to actors and their outcomes. Each message is recorded when it is
 * sent, so every delivery can be checked.
 */
import type { Ref } from '../../src/actors/refs/ref.ts';
import { AskError, NotSerializableError, OverloadedError } from '../../src/errors/actors.ts';
import type { Life } from './life.ts';
import type { RoleName } from './roles.ts';
import { areTroubled, type Scene } from './scene.ts';

/** An actor, as its senders know it. */
export interface Target {
  readonly nodeId: Ref['nodeId'];
  readonly index: number;
  readonly uid: string;
  readonly number: number;
  readonly role: RoleName;
  /** The input that the actor was started with. */
  readonly label: number;
  /** Whether a caller was told that the actor has stopped, after which no message may reach it. */
  isEnded: boolean;
}

/** The messages from one run of a node to one actor. */
interface Road {
  readonly from: Life;
  readonly to: Target;
  sent: number;
  /** The sequence number of the latest message that has arrived. */
  seen: number;
  /** The messages sent after the latest one that has arrived, in order. */
  underWay: Letter[];
}

/**
 * How a message is sent. `sure` is an ask that must be answered in time unless there is a fault.
 */
export type LetterKind = 'send' | 'ask' | 'sure';

export interface Letter {
  readonly number: number;
  readonly road: Road;
  /** Position on its `Road`, from 1. */
  readonly sequence: number;
  readonly sentAtMs: number;
  readonly kind: LetterKind;
  /** `refused`: it was reported to its sender as not delivered. */
  fate: 'open' | 'seen' | 'refused';
}

export class Mail {
  readonly #scene: Scene;
  readonly #letters: Letter[] = [];
  readonly #roads = new Map<string, Road>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** The number of messages sent so far. */
  get count(): number {
    return this.#letters.length;
  }

  post(from: Life, to: Target, kind: LetterKind): Letter {
    const road = this.#road(from, to);
    road.sent += 1;
    const letter: Letter = {
      number: this.#letters.length,
      road,
      sequence: road.sent,
      sentAtMs: this.#scene.now(),
      kind,
      fate: 'open',
    };
    this.#letters.push(letter);
    road.underWay.push(letter);
    return letter;
  }

  /**
   * Checks a message that has reached an actor. `label` identifies the receiving actor, if that
   * actor knows its label.
   */
  arrived(life: Life, label: number | null, number: number): void {
    const letter = this.#letters[number];
    if (!letter) return this.#note(life, 'I7', 'gets a message that nobody has sent');
    const { fate, sequence, road } = letter;
    const { to } = road;
    const wrong = (rule: string, what: string) =>
      this.#note(life, rule, `gets ${described(letter)}, ${what}`);
    if (to.uid !== life.uid) wrong('I7', `meant for ${to.nodeId} in its life ${to.uid}`);
    if (label !== null && label !== to.label) wrong('I7', 'meant for another actor');
    if (life.isOver || to.isEnded) wrong('I7', 'after its end');
    if (fate === 'refused') wrong('I8', 'which was said not to have been delivered');
    if (fate === 'seen') wrong('I7', 'twice');
    else if (sequence < road.seen) wrong('I7', `after the one with the number ${road.seen}`);
    else this.#passed(letter);
    letter.fate = 'seen';
  }

  answered(letter: Letter, answer: unknown): void {
    const { from } = letter.road;
    if (answer !== letter.number) {
      return this.#note(from, 'I8', `${described(letter)} has the answer to ${String(answer)}`);
    }
    if (letter.fate !== 'seen') this.#note(from, 'I8', `${described(letter)} is answered unseen`);
  }

  /** An ask failed, or a message was refused. */
  failed(letter: Letter, error: unknown): void {
    const { from } = letter.road;
    const how = deliveredOf(error);
    if (how === null) return this.#note(from, 'I8', `${described(letter)}: ${String(error)}`);
    const isSeen = letter.fate === 'seen';
    if (how === 'no' && isSeen) {
      this.#note(from, 'I8', `${described(letter)} is said not to have been seen, and was`);
    }
    if (how === 'yes' && !isSeen) {
      this.#note(from, 'I8', `${described(letter)} is said to have been seen, and was not`);
    }
    if (how === 'no') letter.fate = 'refused';
    if (this.#mustBeExcused(letter, error) && !this.#isExcused(letter)) {
      this.#note(from, 'I8', `${described(letter)} fails without a reason: ${String(error)}`);
    }
  }

  #road(from: Life, to: Target): Road {
    const key = `${from.uid} ${to.uid} ${to.number}`;
    const known = this.#roads.get(key);
    if (known) return known;
    const road: Road = { from, to, sent: 0, seen: 0, underWay: [] };
    this.#roads.set(key, road);
    return road;
  }

  /**
   * Records the arrival of a message. Earlier messages of the same sender to the same actor can no
   * longer arrive, so this checks that a fault explains their loss.
   */
  #passed(letter: Letter): void {
    const { road, sequence } = letter;
    road.seen = sequence;
    const at = road.underWay.indexOf(letter);
    const missed = road.underWay.slice(0, at).find((other) => this.#isMissed(other));
    road.underWay = road.underWay.slice(at + 1);
    if (missed) {
      this.#note(road.from, 'I7', `${described(missed)} is lost on a link that has not ended`);
    }
  }

  /**
   * Whether the message was lost without a valid cause. At-most-once delivery does not allow a loss
   * if no link has ended, or if a link was replaced without any fault.
   */
  #isMissed(letter: Letter): boolean {
    const { fate, kind, sentAtMs } = letter;
    const { from, to } = letter.road;
    // Asks may be refused at a limit, and a full mailbox accepts nothing more.
    const hasMailbox = to.role === 'server' || to.role === 'slow';
    const isTaken = fate === 'open' && kind === 'send' && !hasMailbox;
    if (!isTaken) return false;
    return from.movedAtMs(to.nodeId) < sentAtMs || !this.#isExcused(letter);
  }

  #mustBeExcused({ kind, road: { from, to } }: Letter, error: unknown): boolean {
    if (kind !== 'sure' || !(error instanceof AskError)) return false;
    if (from.isOver || to.isEnded || !this.#isAlive(to)) return false;
    return error.reason === 'timeout' || error.reason === 'node_down';
  }

  #isAlive({ index, uid }: Target): boolean {
    const life = this.#scene.members[index]?.actors?.life;
    return this.#scene.watchOf(index) !== undefined && life?.uid === uid && !life.isOver;
  }

  #isExcused({ sentAtMs, road: { from, to } }: Letter): boolean {
    const sinceMs = sentAtMs - 4 * this.#scene.plan.silenceLimitMs - 10_000;
    return areTroubled(this.#scene, from.index, to.index, sinceMs, this.#scene.now());
  }

  #note(life: Life, rule: string, what: string): void {
    this.#scene.note(this.#scene.members[life.index] ?? null, rule, what);
  }
}

function described({ sequence, sentAtMs, road: { from, to } }: Letter): string {
  return `message ${sequence} of ${from.id} to ${to.role} ${to.nodeId}#${to.number}, sent at ${sentAtMs}`;
}

function deliveredOf(error: unknown) {
  const isKnown =
    error instanceof AskError ||
    error instanceof OverloadedError ||
    error instanceof NotSerializableError;
  return isKnown ? error.delivered : null;
}
