/** One service: its replicas, their last failures, and its methods. */
import type { CallFailure } from '../../../inspect/service-reports.ts';
import { elapsedText } from '../../../support/durations.ts';
import { counted } from '../../../support/plurals.ts';
import type { ServiceView, SurveyedMethod, SurveyedReplica } from '../../protocol/views.ts';
import { Badge, Card, Empty, Gaps, Heading, Scroller } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { number } from '../parts/words.ts';
import { Problems } from './problems.tsx';
import { CountCells, CountHeadings, ServiceStatus } from './services.tsx';

type Service = NonNullable<ServiceView['service']>;

export function ServicePage({ view, name }: { view: ServiceView; name: string }) {
  const { service, problems, failures } = view;
  return (
    <>
      <Heading
        title={name}
        above={<a href={href({ view: 'services' })}>Services</a>}
        badge={service && <ServiceStatus {...service.summary} />}
      >
        {service && (
          <>
            <span>{counted(service.summary.replicas, 'replica')}</span>
            <span>{counted(service.summary.methods, 'method')}</span>
          </>
        )}
      </Heading>
      <Gaps failures={failures} />
      <Problems problems={problems} />
      {service ? (
        <>
          {service.replicas.length > 0 && <Replicas {...service} />}
          <LastFailures {...service} />
          <Methods {...service} />
        </>
      ) : (
        <div class="card">
          <Empty icon="search" title="Not found">
            No node serves this service now.
          </Empty>
        </div>
      )}
    </>
  );
}

function Replicas({ replicas, methods, overloadedOn }: Service) {
  return (
    <Card title="Replicas">
      <Scroller label="Replicas and their calls">
        <table class="named">
          <thead>
            <tr>
              <th>Node</th>
              <th>Status</th>
              <th class="numeric">Methods</th>
              <CountHeadings />
            </tr>
          </thead>
          <tbody>
            {replicas.map(({ node, report }) => (
              <tr key={node}>
                <td>
                  <a class="link" href={href({ machine: 'node:cluster', node })}>
                    {node}
                  </a>
                </td>
                <td>
                  <ReplicaStatus report={report} isOverloaded={overloadedOn.includes(node)} />
                </td>
                <td class="numeric">
                  {number(methods.filter(({ nodes }) => nodes.includes(node)).length)}
                </td>
                <CountCells
                  counts={report && { streams: 0, waiting: 0, recentRefusals: 0, ...report }}
                />
              </tr>
            ))}
          </tbody>
        </table>
      </Scroller>
    </Card>
  );
}

function ReplicaStatus({
  report,
  isOverloaded,
}: Pick<SurveyedReplica, 'report'> & { isOverloaded: boolean }) {
  if (report === null) return <Badge tone="warn">No answer</Badge>;
  if (isOverloaded) return <Badge tone="warn">Overloaded</Badge>;
  return report.isFailing ? <Badge tone="alarm">Failing</Badge> : <Badge tone="good">OK</Badge>;
}

/** The last bug of each replica, and its last failure if that had another cause. */
function LastFailures({ replicas }: Service) {
  const all = replicas.flatMap(({ node, report }) => {
    const { lastBug, lastFailure } = report ?? {};
    const own = lastBug?.error === lastFailure?.error ? [lastBug] : [lastBug, lastFailure];
    return own.flatMap((failure) => (failure ? { node, ...failure } : []));
  });
  if (all.length === 0) return null;
  return (
    <Card title="Last failures">
      <ul class="news">
        {all.map((failure) => (
          <Failure key={`${failure.node} ${failure.error}`} {...failure} />
        ))}
      </ul>
    </Card>
  );
}

function Failure({ node, method, error, location, agoMs }: CallFailure & { node: string }) {
  return (
    <li class="notable">
      <div>
        <bdi>{error}</bdi>
        <small>
          in <bdi>{method}</bdi>, on {node}
        </small>
        {location !== null && <code class="location">{location}</code>}
      </div>
      <span class="when">{elapsedText(agoMs)} ago</span>
    </li>
  );
}

/** The methods with a remark come first, so that they stand out among hundreds. */
function Methods(service: Service) {
  const { methods } = service;
  const items = methods
    .map((method) => ({ name: method.name, remark: remarkOn(method, service) }))
    .sort((a, b) => Number(a.remark === null) - Number(b.remark === null));
  return (
    <Card title="Methods">
      <ul class="methods">
        {items.map(({ name, remark }) => (
          <li key={name}>
            <bdi title={name}>{name}</bdi> {remark}
          </li>
        ))}
      </ul>
    </Card>
  );
}

function remarkOn(method: SurveyedMethod, { replicas, overloadedOn }: Service) {
  const { name, nodes, failingOn, missed } = method;
  if (missed) return <Badge tone="alarm">missing</Badge>;
  const failing = failingOn.filter((node) => !overloadedOn.includes(node));
  if (failing.length > 0) {
    return <Badge tone="alarm">{`failing on ${failing.length} of ${nodes.length}`}</Badge>;
  }
  const overloaded = replicas.filter(({ report }) =>
    report?.overloads?.some((each) => each.method === name),
  );
  if (overloaded.length > 0) {
    return <Badge tone="warn">{`overloaded on ${overloaded.length} of ${nodes.length}`}</Badge>;
  }
  if (nodes.length >= replicas.length) return null;
  return <Badge tone="plain">{`on ${nodes.length} of ${replicas.length}`}</Badge>;
}
