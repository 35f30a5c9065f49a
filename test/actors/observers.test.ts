/** A `StatePublisher` without a node, over an association with a queue of any length. */
import { describe, expect, test } from 'vitest';
import { createActor, fromTransition } from 'xstate';
import type { ActorState, LocalActor } from '../../src/actors/association/actor-table.ts';
import { Association } from '../../src/actors/association/association.ts';
import { Deadlines } from '../../src/actors/association/deadlines.ts';
import { ReplyTo } from '../../src/actors/association/reply-to.ts';
import { StatePublisher } from '../../src/actors/refs/state-publisher.ts';
import { StateSubscriptions } from '../../src/actors/refs/state-subscriptions.ts';
import { LogicActor } from '../../src/actors/running/logic-actor.ts';
import { Reader } from '../../src/codec/reader.ts';
import { Writer } from '../../src/codec/writer.ts';
import { LIMITS } from '../../src/limits.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { Outbox } from '../../src/node/session/outbox.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';
import { type DataSink, readData } from '../../src/wire/data.ts';
import { RECORD_HEAD_BYTES, TAG_BYTES } from '../../src/wire/framing/record.ts';
import { flush } from '../api/virtual-nodes.ts';
import { foreign, partHost } from './part-host.ts';

const NUMBER = 5;

class Actor implements LocalActor {
  present: ActorState | null = { state: 'first' };
  readonly observers = new Set<() => void>();

  receive(): void {}

  receiveAsk(): void {}

  stop(): void {}

  snapshot(): ActorState | null {
    return this.present;
  }

  observe(changed: () => void): () => void {
    this.observers.add(changed);
    return () => this.observers.delete(changed);
  }

  become(state: unknown): void {
    this.present = { state };
    for (const changed of this.observers) changed();
  }
}

class Stage {
  readonly clock = new TestClock();
  readonly actor = new Actor();
  readonly #host = partHost(this.clock, { maxObservers: 10 });
  readonly statePublisher = new StatePublisher({
    ...this.#host,
    exposedActors: { writeState: (write) => write() },
  });
  /** The messages to the observer. */
  readonly told: unknown[] = [];
  queuedBytes = 0;

  constructor() {
    this.#host.table.set(NUMBER, this.actor);
  }

  association(): Association {
    const sink: DataSink = {
      isClosed: false,
      sent: (_target, payload) => this.told.push(payload),
      asked: () => {},
      replied: () => {},
      failed: () => {},
      cancelled: () => {},
      tallied: () => {},
    };
    const outbox: Outbox = new Outbox(
      {
        queuedBytes: () => this.queuedBytes,
        plan: () => this.clock.endOfTurn(() => outbox.flush(true)),
        write: (_type, padded) => {
          const body = padded.subarray(RECORD_HEAD_BYTES, padded.length - TAG_BYTES);
          readData(body, new Reader(foreign, () => 0), sink);
        },
        writePart: () => {},
      },
      LIMITS,
      new Writer(foreign),
    );
    const association: Association = new Association(NodeId.parse('b@10.0.0.2:1'), 'uid', outbox, {
      ...this.#host,
      deadlines: new Deadlines(this.clock, (now) => association.expire(now)),
    });
    return association;
  }

  observe(token: number, association: Association): void {
    this.statePublisher.asks.observe(
      [token, NUMBER],
      new ReplyTo(association.incomingAsks, 0, 1, 1_000),
      association,
    );
    this.clock.settle();
  }

  become(state: unknown): void {
    this.actor.become(state);
    this.clock.settle();
  }

  more(token: number, association: Association): void {
    this.statePublisher.sends['observe.more']([token], association);
    this.clock.settle();
  }
}

describe('a full queue to a node that observes the state of an actor', () => {
  test('does not keep an observer from receiving the latest state, once there is room', () => {
    const stage = new Stage();
    const association = stage.association();
    stage.observe(1, association);
    stage.more(1, association);
    stage.queuedBytes = Number.POSITIVE_INFINITY;
    stage.become('second');
    stage.become('third');
    stage.clock.advance(1_000);
    expect(stage.told).toEqual([['observed', 1, 'first']]);
    stage.queuedBytes = 0;
    stage.clock.advance(100);
    expect(stage.told).toEqual([
      ['observed', 1, 'first'],
      ['observed', 1, 'third'],
    ]);
    expect(stage.clock.pending).toBe(0);
  });

  test('delays the last state and the notice that the actor has ended, and each is sent once', () => {
    const stage = new Stage();
    const association = stage.association();
    stage.observe(1, association);
    stage.queuedBytes = Number.POSITIVE_INFINITY;
    stage.become('last');
    stage.statePublisher.ended(NUMBER, 'normal');
    stage.clock.advance(150);
    expect(stage.told).toEqual([['observed', 1, 'first']]);
    stage.queuedBytes = 0;
    stage.clock.advance(1_000);
    expect(stage.told.slice(1)).toEqual([
      ['observed', 1, 'last'],
      ['observed.end', 1, 'normal', undefined],
    ]);
  });

  test('leaves no timer behind when the node stops', () => {
    const stage = new Stage();
    const association = stage.association();
    stage.observe(1, association);
    stage.more(1, association);
    stage.queuedBytes = Number.POSITIVE_INFINITY;
    stage.become('second');
    expect(stage.clock.pending).toBe(1);
    stage.statePublisher.stopped();
    expect(stage.clock.pending).toBe(0);
  });
});

describe('an actor whose state other nodes observe', () => {
  test('has one subscription for all observers, and none when they are gone', () => {
    const stage = new Stage();
    const [one, two] = [stage.association(), stage.association()];
    expect(stage.actor.observers.size).toBe(0);
    stage.observe(1, one);
    stage.observe(2, one);
    stage.observe(1, two);
    expect(stage.actor.observers.size).toBe(1);
    stage.statePublisher.sends['observe.end']([1], one);
    stage.statePublisher.sends['observe.end']([2], one);
    expect(stage.actor.observers.size).toBe(1);
    stage.statePublisher.lost(two);
    expect(stage.actor.observers.size).toBe(0);
    stage.observe(3, one);
    expect(stage.actor.observers.size).toBe(1);
    stage.statePublisher.stopped();
    expect(stage.actor.observers.size).toBe(0);
  });

  test('publishes its state at most once per tick', () => {
    const stage = new Stage();
    const association = stage.association();
    stage.observe(1, association);
    stage.more(1, association);
    stage.actor.become('second');
    stage.become('third');
    expect(stage.told.slice(1)).toEqual([['observed', 1, 'third']]);
  });

  test('and whose last state cannot be serialized ends the subscription with `not_serializable`', () => {
    const stage = new Stage();
    const association = stage.association();
    stage.observe(1, association);
    stage.actor.become(() => 1);
    stage.statePublisher.ended(NUMBER, 'normal');
    stage.clock.settle();
    expect(stage.told.slice(1)).toEqual([
      ['observed.end', 1, 'not_serializable', expect.any(Error)],
    ]);
  });

  test('publishes nothing before it has a state, and its first state as soon as it has one', () => {
    const stage = new Stage();
    const association = stage.association();
    stage.actor.present = null;
    stage.observe(1, association);
    expect(stage.told).toEqual([]);
    stage.become('second');
    expect(stage.told).toEqual([['observed', 1, 'second']]);
  });

  test('publishes its last state when it ends, even if the previous state is not acknowledged yet', () => {
    const stage = new Stage();
    const association = stage.association();
    stage.observe(1, association);
    stage.become('last');
    expect(stage.told).toEqual([['observed', 1, 'first']]);
    stage.statePublisher.ended(NUMBER, 'normal');
    stage.clock.settle();
    expect(stage.told.slice(1)).toEqual([
      ['observed', 1, 'last'],
      ['observed.end', 1, 'normal', undefined],
    ]);
  });

  test('publishes a changed state only after the previous one was acknowledged', () => {
    const stage = new Stage();
    const association = stage.association();
    stage.observe(1, association);
    stage.become('second');
    stage.become('third');
    stage.more(1, association);
    stage.more(1, association);
    expect(stage.told).toEqual([
      ['observed', 1, 'first'],
      ['observed', 1, 'third'],
    ]);
  });
});

describe('a subscription to the state of a remote actor', () => {
  class Sink {
    readonly heard: unknown[] = [];

    next(value: unknown): void {
      this.heard.push(value);
    }

    error(error: unknown): void {
      this.heard.push(error);
    }

    complete(): void {
      this.heard.push('complete');
    }
  }

  test('repeats its request after a timeout, and fails if the repeated request is refused', async () => {
    const stage = new Stage();
    const sink = new Sink();
    const association = stage.association();
    new StateSubscriptions(stage.clock, () => false).subscribe(association, NUMBER, sink);
    stage.clock.advance(6_000);
    await flush();
    expect([sink.heard, association.pending.size]).toEqual([[], 1]);
    for (const ask of association.pending.all()) association.failed(ask, ['busy', 'no']);
    await flush();
    expect(sink.heard).toMatchObject([{ reason: 'busy', target: 'b@10.0.0.2:1#5' }]);
  });

  test('that is unconfirmed when its node is lost fails with delivered: maybe', async () => {
    const stage = new Stage();
    const sink = new Sink();
    const subscriptions = new StateSubscriptions(stage.clock, () => false);
    const association = stage.association();
    subscriptions.subscribe(association, NUMBER, sink);
    await flush();
    subscriptions.lost(association);
    expect(sink.heard).toMatchObject([{ reason: 'node_down', delivered: 'maybe' }]);
  });

  test('that is confirmed when its node is lost fails with delivered: yes', async () => {
    const stage = new Stage();
    const sink = new Sink();
    const subscriptions = new StateSubscriptions(stage.clock, () => false);
    const [granted, heard] = [stage.association(), stage.association()];
    subscriptions.subscribe(granted, NUMBER, sink);
    // The number of the first ask.
    granted.replied(131_072, true);
    await flush();
    subscriptions.subscribe(heard, NUMBER, sink);
    subscriptions.sends.observed([2, 'first'], heard);
    subscriptions.lost(granted);
    subscriptions.stopped();
    expect(sink.heard).toMatchObject([
      ...['first', { reason: 'node_down', delivered: 'yes' }],
      { reason: 'node_down', delivered: 'yes' },
    ]);
  });

  test('continues when states arrive, though the reply to its request was dropped', async () => {
    const stage = new Stage();
    const sink = new Sink();
    const subscriptions = new StateSubscriptions(stage.clock, () => false);
    const association = stage.association();
    subscriptions.subscribe(association, NUMBER, sink);
    subscriptions.sends.observed([1, 'first'], association);
    stage.clock.advance(6_000);
    await flush();
    subscriptions.sends.observed([1, 'second'], association);
    expect(sink.heard).toEqual(['first', 'second']);
  });

  test('ignores states from any node other than that of the actor', () => {
    const stage = new Stage();
    const sink = new Sink();
    const subscriptions = new StateSubscriptions(stage.clock, () => false);
    const [association, other] = [stage.association(), stage.association()];
    subscriptions.subscribe(association, NUMBER, sink);
    subscriptions.sends.observed([1, 'wrong'], other);
    subscriptions.sends['observed.end']([1, 'normal'], other);
    stage.clock.settle();
    expect(sink.heard).toEqual([]);
    expect(stage.told).toEqual([['observe.end', 1]]);
  });
});

test('the XState actor is subscribed to only while it has observers', () => {
  const counting = fromTransition((count: number) => count + 1, 0);
  const localActor = new LogicActor(createActor(counting), {
    ended: () => {},
    deadLetter: () => {},
    threw: () => {},
  });
  const from = new Stage().association();
  localActor.start();
  let calls = 0;
  const end = localActor.observe(() => {
    calls += 1;
  });
  localActor.receive({ type: 'x' }, from);
  expect(calls).toBe(1);
  end();
  localActor.receive({ type: 'x' }, from);
  expect(calls).toBe(1);
  expect(localActor.snapshot()).toEqual({ state: { status: 'active', context: 2 } });
});
