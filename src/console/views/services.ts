/** The views of services and of plain groups. */
import { conditionOf, refusedCallsOf } from '../../operations/diagnosis/service-findings.ts';
import type { SurveyedService } from '../../operations/inventory/service-survey.ts';
import { serviceProblems } from '../problems/services.ts';
import type {
  Frame,
  GroupsView,
  ServiceSummary,
  ServicesView,
  ServiceView,
} from '../protocol/views.ts';
import type { Call } from './call.ts';
import { silentNodes } from './gaps.ts';
import type { Scene } from './world.ts';

/** An application may have a group for each of its users, and the view is sent every second. */
const MAX_GROUPS = 200;

export async function services({ scene, place }: Call): Promise<ServicesView | ServiceView> {
  const failures = silentNodes(scene);
  if (place.name === undefined) return { services: serviceSummaries(scene), failures };
  const service = scene.survey.services.find(({ name }) => name === place.name);
  return {
    service: service
      ? { ...service, summary: summaryOf(service), overloadedOn: overloadedOn(service) }
      : null,
    problems: serviceProblems({ services: service ? [service] : [], groups: [] }, scene.names),
    failures,
  };
}

export async function groups({ scene }: Call): Promise<GroupsView> {
  const all = scene.survey.groups;
  return { groups: all.slice(0, MAX_GROUPS), total: all.length, failures: silentNodes(scene) };
}

/** The services with problems come first. */
export function serviceSummaries({ survey }: Scene): readonly ServiceSummary[] {
  const all = survey.services.map(summaryOf);
  return all.sort((a, b) => Number(hasProblems(b)) - Number(hasProblems(a)));
}

export function serviceLinks(scene: Scene): Pick<Frame, 'services' | 'groups'> {
  const [served, plain] = [serviceSummaries(scene), scene.survey.groups];
  return {
    ...(served.length > 0 && {
      services: { count: served.length, hasProblems: served.some(hasProblems) },
    }),
    ...(plain.length > 0 && {
      groups: { count: plain.length, hasProblems: plain.some(({ missed }) => missed) },
    }),
  };
}

const hasProblems = ({ failing, overloaded, missingMethods }: ServiceSummary) =>
  failing + overloaded + missingMethods > 0;

function overloadedOn({ replicas }: SurveyedService): readonly string[] {
  return replicas.flatMap(({ node, report }) =>
    report && conditionOf(report) === 'overloaded' ? node : [],
  );
}

type Count = 'calls' | 'running' | 'streams' | 'waiting' | 'recentFailures';

function summaryOf({ name, replicas, methods }: SurveyedService): ServiceSummary {
  const reports = replicas.flatMap(({ report }) => report ?? []);
  const sum = (field: Count) =>
    reports.length === 0
      ? null
      : reports.reduce((total, report) => total + (report[field] ?? 0), 0);
  const conditions = reports.map(conditionOf);
  return {
    name,
    replicas: replicas.length,
    failing: conditions.filter((each) => each === 'failing').length,
    overloaded: conditions.filter((each) => each === 'overloaded').length,
    silent: replicas.length - reports.length,
    methods: methods.filter(({ nodes }) => nodes.length > 0).length,
    missingMethods: methods.filter(({ missed }) => missed).length,
    calls: sum('calls'),
    running: sum('running'),
    streams: sum('streams'),
    waiting: sum('waiting'),
    recentRefusals: reports.length === 0 ? null : refusedCallsOf(reports),
    recentFailures: sum('recentFailures'),
  };
}
