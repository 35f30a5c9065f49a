/**
 * Decides the order in which links are read in one turn (iteration) of the event loop.
 *
 * Authenticated links, those of cluster members, are read immediately. If that takes too long,
 * reading stops for all links in this turn, and timers run. So expensive messages from many members
 * cause no long stall.
 *
 * Unauthenticated links are read afterwards, usually one per turn. A member then waits for at most
 * one handshake message, even in a flood of connections. Long turns read more of them, or
 * legitimate new nodes would time out. Only accepted links without TLS count as unauthenticated
 * here.
 */

import { SLICE_MS } from './time-slices.ts';

// Captured at import, so that fake timers installed later have no effect here.
const { performance, setImmediate } = globalThis;

/** A read that is shorter than this is not counted, and schedules no new turn. */
const NOTABLE_MS = 1;
/** The share of a turn's duration for reading further unauthenticated links after the first. */
const SHARE = 1 / 8;

export interface ScheduledReader {
  readonly isUnauthenticated: boolean;
  read(): void;
}

/** The queued readers, in order of arrival. A queued link is paused, so none is queued twice. */
const members: ScheduledReader[] = [];
const unauthenticated: ScheduledReader[] = [];
let readMs = 0;
/** Whether the last turn ended before an unauthenticated link was read. */
let areUnauthenticatedDue = false;
let isPlanned = false;
let plannedAt = 0;

/** Whether a link may be read at once. It must not overtake links queued in an earlier turn. */
export function mayReadNow(reader: ScheduledReader): boolean {
  return !(reader.isUnauthenticated || isOver() || members.length > 0 || areUnauthenticatedDue);
}

/** Counts the time of a read which began at `since`. */
export function countRead(since: number): void {
  const tookMs = performance.now() - since;
  if (tookMs < NOTABLE_MS) return;
  readMs += tookMs;
  plan();
}

/** Calls `run` after all authenticated links that are queued now, or at once if there are none. */
export function afterMembers(run: () => void): void {
  if (members.length === 0) run();
  else scheduleRead({ isUnauthenticated: false, read: run });
}

export function scheduleRead(reader: ScheduledReader): void {
  (reader.isUnauthenticated ? unauthenticated : members).push(reader);
  plan();
}

function isOver(): boolean {
  return readMs >= SLICE_MS;
}

function plan(): void {
  if (isPlanned) return;
  isPlanned = true;
  plannedAt = performance.now();
  setImmediate(endTurn);
}

/** Runs after all readable sockets and before timers. */
function endTurn(): void {
  isPlanned = false;
  const turnMs = performance.now() - plannedAt;
  const wasOver = isOver();
  const areFirst = areUnauthenticatedDue;
  readMs = 0;
  areUnauthenticatedDue = unauthenticated.length > 0;
  try {
    if (wasOver) return;
    if (areFirst) readUnauthenticated(turnMs);
    while (members.length > 0 && !isOver()) readNext(members);
    if (!areFirst) readUnauthenticated(turnMs);
  } finally {
    readMs = 0;
    if (members.length + unauthenticated.length > 0) plan();
  }
}

function readUnauthenticated(turnMs: number): void {
  if (isOver()) return;
  areUnauthenticatedDue = false;
  const until = performance.now() + SHARE * turnMs;
  do readNext(unauthenticated);
  while (unauthenticated.length > 0 && performance.now() < until);
}

function readNext(readers: ScheduledReader[]): void {
  const since = performance.now();
  readers.shift()?.read();
  readMs += performance.now() - since;
}

let turn = 0;
let isCounting = false;

/** A number which changes after all currently readable sockets have been read. */
export function currentTurn(): number {
  if (!isCounting) {
    isCounting = true;
    setImmediate(() => {
      isCounting = false;
      turn += 1;
    });
  }
  return turn;
}
