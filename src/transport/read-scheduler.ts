/**
 * Decides the order in which links are read in one turn of the event loop.
 *
 * Links of members are read at once. If this takes too long, the turn ends for all links, and
 * timers run. So expensive messages of many members cause no long stall.
 *
 * Links of strangers are read after the members, and mostly one in each turn. A member then waits
 * for at most one greeting, even in a flood. In long turns more strangers are read, since honest
 * new nodes would otherwise run into their time limits.
 */

// Taken at import, so fake timers installed later do not stop it.
const { performance, setImmediate } = globalThis;

/** A shorter time is not counted, and needs no new turn. */
const NOTABLE_MS = 1;
/** The reading time after which a turn ends. A new turn costs far less. */
const LONG_MS = 5;
/** The share of the turn for more strangers after the first. */
const SHARE = 1 / 8;

export interface ScheduledReader {
  readonly isStranger: boolean;
  read(): void;
}

/** In order of arrival. A waiting link is not read, so no link waits twice. */
const members: ScheduledReader[] = [];
const strangers: ScheduledReader[] = [];
let readMs = 0;
/** The last turn ended before a stranger was read. */
let areStrangersDue = false;
let isPlanned = false;
let plannedAt = 0;

/** A link may not overtake links which wait since an earlier turn. */
export function mayReadNow(reader: ScheduledReader): boolean {
  return !(reader.isStranger || isOver() || members.length > 0 || areStrangersDue);
}

/** Counts the time of a read which began at `since`. */
export function countRead(since: number): void {
  const tookMs = performance.now() - since;
  if (tookMs < NOTABLE_MS) return;
  readMs += tookMs;
  plan();
}

/** Calls `run` after all members which wait now, or at once if none waits. */
export function afterMembers(run: () => void): void {
  if (members.length === 0) run();
  else scheduleRead({ isStranger: false, read: run });
}

export function scheduleRead(reader: ScheduledReader): void {
  (reader.isStranger ? strangers : members).push(reader);
  plan();
}

function isOver(): boolean {
  return readMs >= LONG_MS;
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
  const areFirst = areStrangersDue;
  readMs = 0;
  areStrangersDue = strangers.length > 0;
  try {
    if (wasOver) return;
    if (areFirst) readStrangers(turnMs);
    while (members.length > 0 && !isOver()) readNext(members);
    if (!areFirst) readStrangers(turnMs);
  } finally {
    readMs = 0;
    if (members.length + strangers.length > 0) plan();
  }
}

function readStrangers(turnMs: number): void {
  if (isOver()) return;
  areStrangersDue = false;
  const until = performance.now() + SHARE * turnMs;
  do readNext(strangers);
  while (strangers.length > 0 && performance.now() < until);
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
