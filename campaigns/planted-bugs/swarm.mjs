// Planted bugs that the campaign `swarm` has to find, each by the rule that is meant for it.
import { edit } from '../../harness/bundle.mjs';

const ATTEMPT = 'src/durable/executor/logic/step-attempt.ts';
const ABOUT = 'src/node/view/about.ts';
const FAILED = 'failed: (error, isOfInnerCall) => {';
const RELEASE = 'this.admission.releasePermit(pauseMs);';

export const SWARM_MUTANTS = [
  {
    name: 'a failed attempt stays in memory',
    rule: 'ended jobs stay in the heap',
    edits: [edit(ATTEMPT, FAILED, `${FAILED} (globalThis.leaked ??= []).push(input);`)],
  },
  {
    name: 'a retry keeps its permit',
    rule: 'a step waits beside a free permit',
    edits: [edit(ATTEMPT, RELEASE, `if (attempt === 1) ${RELEASE}`)],
  },
  {
    name: 'a failed job continues under a new key',
    rule: 'a step runs under two keys',
    edits: [
      edit('src/durable/entity/commands/retry-failed.ts', 'hostOf(root).retriedStep = step;', ''),
    ],
  },
  {
    name: 'the first node keeps all permits',
    rule: 'a busy node does not get its share',
    edits: [
      edit('src/durable/permits/turns.ts', 'mostKeptBy(own, ledger, granted)', 'heldBy(own)'),
    ],
  },
  {
    name: 'a backlog keeps its share',
    rule: 'a steady service falls behind a backlog',
    edits: [
      edit(
        'src/durable/permits/turns.ts',
        'return queued > PERMITS.backlogRounds * capacity;',
        'return false;',
      ),
    ],
  },
  {
    name: 'retry with now keeps the backoff',
    rule: 'a backoff outlasts now',
    edits: [edit('src/durable/entity/commands/retry.ts', 'execution.code.endBackoffs(ready);', '')],
  },
  {
    name: 'a trace does not count the successful attempt',
    rule: 'a trace miscounts attempts',
    edits: [
      edit(
        'src/durable/executor/logic/job-tracer.ts',
        'Math.max(attempts, step.failedAttempt)',
        'step.failedAttempt',
      ),
    ],
  },
  {
    name: 'ifFailed starts nothing',
    rule: 'a failure starts no job',
    edits: [
      edit(
        'src/durable/sequence/sequence-machine.ts',
        "isCancelling || end?.outcome !== 'failed'",
        'true',
      ),
    ],
  },
  {
    name: 'a new peer gets no count of messages',
    rule: 'a message is lost without a gap',
    edits: [edit('src/actors/topics/publisher.ts', 'this.sendCount(association);', ';')],
  },
  {
    name: 'a subscriber gets a gap in place of each message',
    rule: 'a message is lost without a fault',
    edits: [edit('src/actors/topics/subscribers.ts', 'messages.notify(message)', 'this.gap(from)')],
  },
  {
    name: 'only the first change of metadata is sent',
    rule: 'metadata is stale',
    edits: [edit(ABOUT, 'this.#isPlanned = false;', '')],
  },
  {
    name: 'a stopping node does not tell its peers',
    rule: 'a leaving node is available',
    edits: [edit(ABOUT, 'this.#isLeaving = true;', '')],
  },
  {
    name: 'a rematch replaces a running room',
    rule: 'a room is lost',
    edits: [
      edit(
        'src/rooms/room-server.ts',
        "'replace' && room?.state?.status === 'done'",
        "'replace' && room",
      ),
    ],
  },
  {
    name: 'a child without an id does not move',
    rule: 'a room loses a child',
    edits: [
      edit(
        'src/rooms/room-children.ts',
        'else unnamed.add(child);',
        'else delete children[child.id];',
      ),
    ],
  },
  {
    name: 'a room ignores its receipts',
    rule: 'a click runs twice',
    edits: [edit('src/rooms/conditional-ask.ts', 'earlier?.find(caller, once)', 'undefined')],
  },
  {
    name: 'a closed page stays online',
    rule: 'presence is wrong',
    edits: [edit('src/web/audience.ts', 'reports.leave(key, caller.id, visit, stayMs);', '')],
  },
  {
    name: 'a change of a view removes nothing',
    rule: 'a page has a wrong view',
    edits: [edit('src/codec/patch.ts', 'parts.slice(at + removed)', 'parts.slice(at)')],
  },
  {
    name: 'nextCronTime ignores the zone',
    rule: 'nextCronTime differs from the schedule',
    edits: [
      edit(
        'src/durable/machine/cron.ts',
        'matcherOf(pattern, timeZone)(time)',
        "matcherOf(pattern, 'UTC')(time)",
      ),
    ],
  },
  {
    name: 'a debounced key keeps only the first input that arrives during a job',
    rule: 'a key ends with a stale input',
    edits: [
      edit('src/durable/debounce/debounce-machine.ts', "run: { actions: 'keepInput' }", 'run: {}'),
    ],
  },
  {
    name: 'a debounced key leaves its halted job alone',
    rule: 'a debounced key never rests',
    edits: [edit('src/durable/debounce/supersede.ts', 'abort: true', 'abort: false')],
  },
  {
    name: 'a kind ignores its minorVersion',
    rule: 'a lower minorVersion runs a job',
    edits: [edit('src/durable/kind.ts', 'options.minorVersion ?? 0', '0')],
  },
  {
    name: 'a finished job is kept for half of its retention',
    rule: 'a job is deleted before its time',
    edits: [edit('src/durable/kind.ts', 'kept(forgetAfterMs)', 'kept(forgetAfterMs / 2)')],
  },
  {
    name: 'an answered ask counts as a timeout',
    rule: 'the console shows a problem',
    edits: [
      edit(
        'src/durable/routing/timeout-counts.ts',
        '(hasTimedOut ? counts.timeouts : counts.answers).add();',
        'counts.timeouts.add();',
      ),
    ],
  },
  {
    name: 'a restart is refused for a kept output of the same version',
    rule: 'restart fails as unexpected',
    edits: [
      edit(
        'src/durable/entity/commands/chosen-outputs.ts',
        '(kept.version === version ? [] : kept.path)',
        'kept.path',
      ),
    ],
  },
  {
    name: 'a new node needs many round trips to serve its rooms',
    rule: 'say fails as not_served',
    edits: [
      edit(
        'src/sharding/carriers/mesh.ts',
        'await Promise.all([endpoint.findMembers(),',
        'for (let trip = 1; trip < 16; trip += 1) await endpoint.findMembers(); await Promise.all([endpoint.findMembers(),',
      ),
    ],
  },
];
