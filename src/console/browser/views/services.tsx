/** All services, with the health of their replicas. */
import { RECENT_MINUTES } from '../../../inspect/service-reports.ts';
import { counted } from '../../../support/plurals.ts';
import type { ServiceSummary, ServicesView } from '../../protocol/views.ts';
import { Badge, Card, Empty, Gaps, Heading, Scroller } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { number } from '../parts/words.ts';

/** The overview must leave room for the kinds. */
const MAX_IN_OVERVIEW = 12;

type Counts = Pick<
  ServiceSummary,
  'calls' | 'running' | 'streams' | 'waiting' | 'recentRefusals' | 'recentFailures'
>;

export function ServicesPage({ view: { services, failures } }: { view: ServicesView }) {
  return (
    <>
      <Heading title="Services">Each replica counts its calls from its own start.</Heading>
      <Gaps failures={failures} />
      <div class="card">
        {services.length === 0 ? (
          <Empty icon="service" title="No services">
            A node serves one with <code>Cluster.actors.serve</code>.
          </Empty>
        ) : (
          <ServiceTable services={services} />
        )}
      </div>
    </>
  );
}

export function ServicesCard({ services }: { services: readonly ServiceSummary[] }) {
  const all = services.length > MAX_IN_OVERVIEW && (
    <a class="link" href={href({ view: 'services' })}>
      Show all {number(services.length)}
    </a>
  );
  return (
    <Card title="Services" aside={all}>
      <ServiceTable services={services.slice(0, MAX_IN_OVERVIEW)} />
    </Card>
  );
}

function ServiceTable({ services }: { services: readonly ServiceSummary[] }) {
  return (
    <Scroller label="Services and their calls">
      <table class="named">
        <thead>
          <tr>
            <th>Service</th>
            <th>Status</th>
            <th class="numeric">Replicas</th>
            <th class="numeric">Methods</th>
            <CountHeadings />
          </tr>
        </thead>
        <tbody>
          {services.map((service) => (
            <tr key={service.name}>
              <td>
                <a class="link" href={href({ view: 'services', name: service.name })}>
                  <bdi>{service.name}</bdi>
                </a>
              </td>
              <td>
                <ServiceStatus {...service} />
              </td>
              <td class="numeric">{number(service.replicas)}</td>
              <td class="numeric">{number(service.methods)}</td>
              <CountCells counts={service} />
            </tr>
          ))}
        </tbody>
      </table>
    </Scroller>
  );
}

export function ServiceStatus(summary: ServiceSummary) {
  const { replicas, failing, overloaded, silent, missingMethods } = summary;
  if (replicas === 0) return <Badge tone="alarm">No replica</Badge>;
  if (failing > 0) return <Badge tone="alarm">{`${failing} of ${replicas} failing`}</Badge>;
  if (missingMethods > 0)
    return <Badge tone="alarm">{counted(missingMethods, 'missing method')}</Badge>;
  if (overloaded > 0) return <Badge tone="warn">{`${overloaded} of ${replicas} overloaded`}</Badge>;
  if (silent > 0) return <Badge tone="warn">{`No answer from ${silent} of ${replicas}`}</Badge>;
  return <Badge tone="good">OK</Badge>;
}

export function CountHeadings() {
  return (
    <>
      <th class="numeric">Calls</th>
      <th class="numeric">Running</th>
      <th class="numeric">Waiting</th>
      <th class="numeric">Refused in {RECENT_MINUTES} min</th>
      <th class="numeric">Failed in {RECENT_MINUTES} min</th>
    </>
  );
}

export function CountCells({ counts }: { counts: Counts | null }) {
  const text = (count: number | null = null) => (count === null ? '–' : number(count));
  return (
    <>
      <td class="numeric">{text(counts?.calls)}</td>
      <td class="numeric">
        {text(counts?.running)}
        {counts?.streams ? ` (${counted(counts.streams, 'stream')})` : ''}
      </td>
      <td class="numeric">{text(counts?.waiting)}</td>
      <td class="numeric">{text(counts?.recentRefusals)}</td>
      <td class={counts?.recentFailures ? 'numeric has-failed' : 'numeric'}>
        {text(counts?.recentFailures)}
      </td>
    </>
  );
}
