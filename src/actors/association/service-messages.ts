/**
 * Messages to the service of a node, actor 0, with which nodes notify and ask each other about
 * actors.
 *
 * Each method here is a message, which travels as `[name, ...parameters]`. Names, order and types
 * can never change; new parameters go to the end. To follow a message, search for its name: the
 * sender calls `sendToService(['watch', ...])` or `askService(['spawn', ...])`, and the handler is
 * a property in the `sends` or `asks` of a `ServicePart`. A node ignores an unknown message, and
 * fails an unknown ask with the reason `failed`.
 *
 * A `token` is a number from the sender of the first message. Both nodes then use the token.
 */
import type { ActorLinkReason } from '../../errors/actors.ts';
import type { Diagnosis } from '../../inspect/diagnosis.ts';
import type { Chart } from '../../inventory/chart.ts';
import type { InstanceFilter, InstanceRows } from '../../inventory/instances.ts';
import type { MachineCounts } from '../../inventory/inventory.ts';
import type { NewsItem } from '../../inventory/news.ts';
import type { StoredTotals } from '../../inventory/stored.ts';
import type { InstanceView } from '../../inventory/view.ts';
import type { ActorRefBase } from './actor-ref-base.ts';
import type { EndReason } from './actor-table.ts';

/** Messages without an answer. */
export interface ServiceSends {
  /** The sender has lost messages of the receiver: the receiver repeats its part. */
  resync(): void;
  /** The ask with this number, which comes next, belongs to a trace: its W3C `traceparent`. */
  trace(ask: number, trace: string): void;

  // ---- monitors: `OutgoingMonitors` on one node, `IncomingMonitors` on the node of the actor ----

  /** The sender wants to be notified when the actor ends. */
  watch(token: number, actor: number): void;
  unwatch(token: number): void;
  /** The sender repeats all its monitors up to this token. */
  'watches.anew'(lastToken: number): void;
  /** Ends the repetition, which had `count` monitors. */
  'watches.end'(count: number): void;
  /** To the watching node: the actor ended and will be started again. */
  restarting(token: number, error?: unknown): void;
  /** To the watching node: the actor ended. `detail` is its error or its output. */
  down(token: number, reason: EndReason | 'no_actor' | 'full', detail?: unknown): void;

  // ---- links: `Links` on both nodes -------------------------------------------------------------

  /** Undoes a link that may have been made. Has no answer, unlike the ask of the same name. */
  unlink(actor: number, other: ActorRefBase): void;
  /** Has no answer, unlike the ask of the same name. */
  unlinked(actor: number, other: ActorRefBase): void;

  // ---- names and groups: `DirectorySync` to `Directory` -----------------------------------------

  /** Changes to the names and groups of the sender, in the form of `writeChange`. */
  entries(changes: readonly unknown[]): void;
  /** The sender repeats all its names and groups. */
  'entries.anew'(): void;
  /** Ends the repetition, which had so many messages `entries`. */
  'entries.end'(messages: number): void;

  // ---- states: `StatePublisher` on the node of the actor, `StateSubscriptions` on the other -----

  /** To the subscriber: the latest state. */
  observed(token: number, state: unknown): void;
  /** To the subscriber: no state follows. */
  'observed.end'(token: number, reason: EndReason | 'not_serializable', error: unknown): void;
  /** To the publisher: the last state has arrived. The next state may follow. */
  'observe.more'(token: number): void;
  /** To the publisher: the subscription is over. */
  'observe.end'(token: number): void;

  // ---- spawned actors: `SpawnRequests` to `SpawnService` ----------------------------------------

  /** The sender has the reference of the actor. */
  keep(token: number): void;
  /** The sender gave up: the actor ends, or is not started. */
  drop(token: number): void;
  /** The sender knows every actor up to `lastToken`, except for requests without an answer yet. */
  keepOthers(lastToken: number, ...openTokens: number[]): void;
  /** To the spawning node: confirms `drop`. */
  dropped(token: number): void;

  // ---- endpoints: `Announcements` to `Endpoints` ------------------------------------------------

  /** A piece of a large notice. `station` brings the last piece. */
  'station.piece'(offset: number, piece: Uint8Array): void;

  // ---- guests: `GuestSide` on the guest, `GuestNews` on a node ----------------------------------

  /** From a guest: subscribes it to the news about all nodes. */
  news(): void;
  /** To a guest: the runs of all nodes. It forgets all others. */
  nodes(...runKeys: string[]): void;
  /** To a guest: a message as from the node of that run, about its names or endpoints. */
  about(runKey: string, message: readonly unknown[]): void;
  /** As the ask of the same name, within `about`. */
  station(endpoint: number, kind: string, offset: number, lastPiece: Uint8Array): void;
  'station.gone'(endpoint: number): void;
  'station.only'(...endpoints: number[]): void;
}

/** Messages with an answer: the return type of the method. */
export interface ServiceAsks {
  // ---- actors: `SpawnService` answers -----------------------------------------------------------

  spawn(token: number, behavior: string, input: unknown, id: string | undefined): SpawnAnswer;
  /** Answers whether the actor existed. */
  stop(actor: number): boolean;

  // ---- links: `Links` answers -------------------------------------------------------------------

  /** To the node of `actor`, which then asks the node of `other` with `linked`. */
  link(actor: number, other: ActorRefBase): LinkOutcome;
  unlink(actor: number, other: ActorRefBase): LinkOutcome;
  /** To the second node: the first node has made its half of the link. */
  linked(actor: number, other: ActorRefBase): LinkOutcome;
  unlinked(actor: number, other: ActorRefBase): LinkOutcome;

  // ---- names and groups: `Directory` answers ----------------------------------------------------

  register(scope: 'node' | 'cluster', name: string, actor: number): EnterAnswer;
  /** Answers whether the name was taken. */
  unregister(scope: 'node' | 'cluster', name: string): boolean;
  /** Looks up a name of scope 'node'. */
  whereis(name: string): ActorRefBase | undefined;
  join(group: string, actor: number): EnterAnswer;
  /** Answers whether the actor was a member. */
  leave(group: string, actor: number): boolean;

  // ---- states: `StatePublisher` answers ---------------------------------------------------------

  /** Answers the state of the actor. */
  snapshot(actor: number): unknown;
  /** Subscribes to the states of the actor, which come as `observed`. */
  observe(token: number, actor: number): true;

  // ---- endpoints: `Endpoints` answers -----------------------------------------------------------

  /** An endpoint is new or has a new notice, of which this is the last piece. */
  station(endpoint: number, kind: string, offset: number, lastPiece: Uint8Array): true;
  'station.gone'(endpoint: number): true;
  /** The sender has exactly these endpoints. */
  'station.only'(...endpoints: number[]): true;
  /** Answered once the asking node knows all endpoints of the asked node. */
  'station.all'(): true;

  // ---- the node as a whole: `createManagement` answers ------------------------------------------

  /** The present troubles of the node. */
  diagnose(): Diagnosis;
  /** The node hands over what it serves, answers, and leaves the cluster. */
  drain(): true;

  // ---- what the node runs: `InventoryService` answers, mostly to guests -------------------------

  /** Answers the present time there, in milliseconds since 1970, and the counts of each machine. */
  inventory(): readonly [now: number, machines: readonly MachineCounts[]];
  /** Answers the states and edges of a machine. */
  'inventory.chart'(machine: string): Chart | undefined;
  /** Answers how many entities the store has; fails on a node that does not serve them. */
  'inventory.totals'(machine: string): readonly [now: number, totals: StoredTotals];
  /** Answers a page of instances; fails for entities that the node does not serve. */
  'inventory.list'(machine: string, filter: InstanceFilter): readonly [now: number, InstanceRows];
  /** Answers the first entities with that value in an indexed field. */
  'inventory.where'(
    machine: string,
    field: string,
    typed: string,
  ): readonly [now: number, InstanceRows];
  /** Answers the instances with that key here, of one machine or of all. */
  'inventory.show'(
    machine: string | null,
    key: string,
  ): readonly [now: number, found: readonly (readonly [machine: string, view: InstanceView])[]];
  /** Answers the node's present time, in milliseconds since 1970, and its last events. */
  news(): readonly [now: number, items: readonly NewsItem[]];
}

export type SpawnAnswer =
  | readonly ['started', actor: number]
  | readonly ['unknown_behavior']
  | readonly ['full'];

/** The answer to `register` and `join`. */
export type EnterAnswer =
  | readonly ['done']
  | readonly ['taken', holder: ActorRefBase]
  | readonly ['invalid']
  | readonly ['no_actor']
  | readonly ['full'];

export type LinkOutcome = 'done' | ActorLinkReason;

export type Method = (...fields: never) => unknown;

type Message<TMessages> = {
  readonly [Name in keyof TMessages]: TMessages[Name] extends Method
    ? readonly [name: Name, ...fields: Parameters<TMessages[Name]>]
    : never;
}[keyof TMessages];

export type ServiceSend = Message<ServiceSends>;

export type ServiceAsk = Message<ServiceAsks>;
