/** The title and the remedy of each problem in a service or a group. */
import { type CallFailure, type LoadCause, RECENT_MINUTES } from '../../inspect/service-reports.ts';
import { elapsedText } from '../../support/durations.ts';
import { isConsequence, isPast, type ServiceFinding } from './service-findings.ts';
import { type Audience, someNames, type Wording } from './wording.ts';

const REMEDIES = {
  failing_replica:
    'Check that node and the systems that its methods call, then fix the cause or roll back',
  no_replica: 'Start a node that serves the service, or correct the name in the caller',
  no_method: 'Deploy a replica with that method, or correct the name in the caller',
  empty_group: 'Start a node with an actor that joins the group, or correct the name in the caller',
} as const;

const LOAD_REMEDIES: Record<LoadCause, string> = {
  overloaded:
    'Calls wait for too long. Add replicas, or make the method faster. If no call ends at all, check what the method waits for',
  full: 'The waiting calls have reached their limit of memory. Add replicas, make the method faster, or raise `limits.maxDataQueueBytes`',
  overruns:
    'Calls keep running after their callers have timed out. If the method waits for a pool, pass the size of that pool as `concurrency` to `serve`. Otherwise check what it waits for, or raise `timeoutMs`',
  self_calls:
    'All slots of `concurrency` seem to be held by calls that wait for their own service. Give each method its own number, as in `concurrency: { page: 10, part: 10 }`',
};

export function serviceWording(found: ServiceFinding, to: Audience): Wording {
  const remedy =
    found.trouble === 'overloaded_replica' ? LOAD_REMEDIES[found.cause] : REMEDIES[found.trouble];
  return { title: titleOf(found, to), evidence: evidenceOf(found, to), remedy: `${remedy}.` };
}

function titleOf(found: ServiceFinding, { nameOf, quote }: Audience): string {
  if (found.trouble === 'empty_group') return `group ${quote(found.group)}: asks find no member`;
  const subject = `service ${quote(found.service)}`;
  const methods = someNames(found.methods.map(quote));
  if (found.trouble === 'overloaded_replica') {
    return `${subject}: ${isPast(found) ? 'was ' : ''}overloaded on ${nameOf(found.node)}, in ${methods}`;
  }
  if (found.trouble !== 'failing_replica') return `${subject}: calls of ${methods} find no replica`;
  const calls = found.methods.length === 1 ? `calls of ${methods}` : 'calls';
  const outcome = isConsequence(found) ? 'time out' : 'keep failing';
  return `${subject}: ${calls} ${outcome} on ${nameOf(found.node)}`;
}

function evidenceOf(found: ServiceFinding, to: Audience): readonly string[] {
  if (found.trouble === 'overloaded_replica') {
    const { agoMs, waiting, recentRefusals, recentFailures } = found;
    const recent = `${recentRefusals} refused and ${recentFailures} failed in the last ${RECENT_MINUTES} min`;
    return [`last seen ${elapsedText(agoMs)} ago; ${waiting} waiting, ${recent}`];
  }
  if (found.trouble !== 'failing_replica') {
    const callers = someNames(found.callers.map(to.nameOf));
    return [`${found.count} failed, the last ${elapsedText(found.agoMs)} ago, from ${callers}`];
  }
  const { recentFailures, lastBug, lastFailure } = found;
  return [
    `${recentFailures} failed in the last ${RECENT_MINUTES} min`,
    ...(lastFailure?.error === lastBug?.error ? [] : failureLines('failure', lastFailure, to)),
    ...failureLines('bug', lastBug, to),
  ];
}

function failureLines(label: string, failure: CallFailure | null, to: Audience): readonly string[] {
  if (!failure) return [];
  const { method, agoMs, error, location } = failure;
  const line = `last ${label}, in ${to.quote(method)}, ${elapsedText(agoMs)} ago: ${error}`;
  // The console shows the location in an element of its own.
  return location === null || to.tool === 'console' ? [line] : [line, `  at ${location}`];
}
