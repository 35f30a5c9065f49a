/** `ls services` and `ls groups`. */
import { shortened } from '../../errors/short-text.ts';
import { ClusterError } from '../../errors.ts';
import { SERVICES } from '../../limits/services.ts';
import {
  conditionOf,
  isPast,
  serviceFindingsIn,
} from '../../operations/diagnosis/service-findings.ts';
import { serviceWording } from '../../operations/diagnosis/service-wording.ts';
import { someNames, TERMINAL } from '../../operations/diagnosis/wording.ts';
import { NotKnownError } from '../../operations/inventory/not-known.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import type {
  ServiceSurvey,
  SurveyedMethod,
  SurveyedReplica,
  SurveyedService,
} from '../../operations/inventory/service-survey.ts';
import { membershipsOf, surveyOf } from '../../operations/inventory/services.ts';
import type { Call } from '../call/call.ts';
import { NotFoundError } from '../terminal/failures.ts';

class ServiceTroubleError extends ClusterError {
  readonly code = 'SERVICE_IN_TROUBLE';
  readonly hint = 'Run `chartmesh doctor` for the cause and the remedy.';
}

class UnlistedServicesError extends ClusterError {
  readonly code = 'SERVICES_NOT_LISTED';
  readonly hint = 'To list them, use `chartmesh ls services`.';
}

/** A bug without a location is shown by its error, which must fit in the same column. */
const MAX_ERROR_LENGTH = 40;

/** The fields of a row whose node has not answered. */
const NOT_REPORTED = {
  calls: null,
  running: null,
  recentFailures: null,
  lastFailure: null,
  lastBug: null,
};

export async function listServices(call: Call): Promise<void> {
  const services = selected((await survey(call)).services, call.kind, 'service');
  if (call.kind === '') printReplicas(call, services);
  else printMethods(call, services);
  for (const found of serviceFindingsIn({ services, groups: [] })) {
    const report = isPast(found) ? call.note : call.warn;
    report(new ServiceTroubleError(serviceWording(found, TERMINAL).title));
  }
}

export async function listGroups(call: Call): Promise<void> {
  const groups = selected((await survey(call)).groups, call.kind, 'group');
  call.printer.list(
    groups.map(({ name, ...rest }) => ({ group: name, ...rest })),
    {
      group: ({ group }) => group,
      members: ({ members }) => members,
      nodes: ({ nodes }) => nodes.join(', '),
    },
    ['group'],
  );
}

/** Points from the table of `ls` to the services, which have no states and so no rows in it. */
export function noteServices({ guest, note }: Call): void {
  const names = [...membershipsOf(guest).services.keys()];
  if (names.length === 0) return;
  note(new UnlistedServicesError(`the cluster also has services: ${someNames(names)}`));
}

async function survey({ guest, options, warn }: Call): Promise<ServiceSurvey> {
  const nodes = await new InventoryReader(guest).examined(options);
  const silent = guest.getNodeIds().filter((id) => !nodes.some((node) => node.id === id));
  if (silent.length > 0) warn(new NotKnownError(null, silent));
  return surveyOf(membershipsOf(guest), nodes);
}

/** An empty `name` selects all. @throws NotFoundError */
function selected<T extends { readonly name: string }>(
  all: readonly T[],
  name: string,
  what: string,
): readonly T[] {
  if (name === '') return all;
  const found = all.find((each) => each.name === name);
  if (found) return [found];
  const names = someNames(all.map((each) => each.name)) || `no ${what}s`;
  throw new NotFoundError(`no ${what} is called ${name}`, `The nodes have ${names}.`);
}

function printReplicas({ printer }: Call, services: readonly SurveyedService[]): void {
  const rows = services.flatMap(({ name: service, replicas, methods: all }) =>
    replicas.map(({ node, report }) => {
      const { calls, running, recentFailures, lastFailure, lastBug } = report ?? NOT_REPORTED;
      const status = report ? conditionOf(report) : 'unknown';
      const methods = all.flatMap(({ name, nodes }) => (nodes.includes(node) ? name : []));
      const counts = { calls, running, recentFailures };
      return { service, node, status, methods, ...counts, lastFailure, lastBug, ...loadOf(report) };
    }),
  );
  // Without load these columns are left out, so that the table fits in a narrow terminal.
  const showsLoad = rows.some((row) => row.waiting || row.recentRefusals);
  const showsStreams = rows.some((row) => row.streams);
  printer.list(
    rows,
    {
      service: ({ service }) => service,
      node: ({ node }) => node,
      status: ({ status }) => status,
      methods: ({ methods }) => methods.length,
      calls: ({ calls }) => calls ?? '',
      running: ({ running }) => running ?? '',
      ...(showsStreams && { streams: ({ streams }) => streams ?? '' }),
      ...(showsLoad && {
        waiting: ({ waiting }) => waiting ?? '',
        refused: ({ recentRefusals }) => recentRefusals ?? '',
      }),
      failed: ({ recentFailures }) => recentFailures ?? '',
      'last bug': ({ lastBug }) =>
        lastBug?.location
          ? shortLocation(lastBug.location)
          : shortened(lastBug?.error ?? '', MAX_ERROR_LENGTH),
    },
    // The line number is at the end of a location, so cutting it would lose the most useful part.
    ['service', 'node', 'last bug'],
  );
}

function loadOf(report: SurveyedReplica['report']) {
  if (report === null)
    return { waiting: null, recentRefusals: null, overloads: null, streams: null };
  const { waiting = 0, recentRefusals = 0, overloads = [], streams = 0 } = report;
  return { waiting, recentRefusals, overloads, streams };
}

/** Reduces a stack frame to its last folder, its file and its line, so that it fits in a table. */
function shortLocation(frame: string): string {
  return frame
    .split(/[\\/]/)
    .slice(-2)
    .join('/')
    .replace(/:\d+\)?$/, '');
}

function printMethods({ printer }: Call, services: readonly SurveyedService[]): void {
  const rows = services.flatMap(({ name: service, methods, replicas }) => {
    // A node reports only its first failing methods, so a full list says nothing about the others.
    const unsure = replicas.flatMap(({ node, report }) =>
      report && report.failingMethods.length < SERVICES.maxReportedMethods ? [] : node,
    );
    const overloaded = serviceFindingsIn({
      services: [{ name: service, methods, replicas }],
      groups: [],
    }).flatMap((found) =>
      found.trouble === 'overloaded_replica' && !isPast(found) ? found.methods : [],
    );
    return methods.map((each) => {
      const { name: method, ...rest } = each;
      return { service, method, status: statusOf(each, unsure, overloaded), ...rest };
    });
  });
  printer.list(
    rows,
    {
      method: ({ method }) => method,
      status: ({ status }) => status,
      nodes: ({ nodes }) => nodes.join(', '),
    },
    ['method'],
  );
}

function statusOf(
  { name, missed, failingOn, nodes }: SurveyedMethod,
  unsure: readonly string[],
  overloaded: readonly string[],
): string {
  if (missed) return 'missing';
  if (failingOn.length > 0) return 'failing';
  if (overloaded.includes(name)) return 'overloaded';
  return nodes.some((node) => unsure.includes(node)) ? 'unknown' : 'ok';
}
