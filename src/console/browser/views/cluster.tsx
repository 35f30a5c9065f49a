/** The nodes, their links, and their latest events. */
import { useMemo } from 'preact/hooks';
import { counted } from '../../../support/plurals.ts';
import type { ClusterView, Headline, NodeKind } from '../../protocol/views.ts';
import { Age, Badge, Card, Empty, Heading, Scroller } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { NODE_CHARTS, number, versionText } from '../parts/words.ts';
import { Problems } from './problems.tsx';

type Nodes = ClusterView['nodes'];

const LINKS: Readonly<Record<string, readonly [look: string, text: string]>> = {
  '.': ['good', 'connected'],
  s: ['warn', 'silent'],
  x: ['alarm', 'down'],
  g: ['plain', 'connecting'],
  l: ['plain', 'left'],
  i: ['plain', 'idle'],
  '?': ['plain', 'unknown'],
};
/** Up to this many nodes, the cells of the matrix have room for words. */
const FEW = 5;
const ROUTINE = /^(node\.up|peer\.fresh|guest\.|store\.recovered|health\.changed|seed\.self)/;

export function ClusterPage({ view: { nodes, problems, news } }: { view: ClusterView }) {
  const letters = nodes.map(({ links }) => links).join('');
  const [all, connected] = [letters.length - nodes.length, letters.split('.').length - 1];
  const charts = Object.entries(NODE_CHARTS).map(([machine, title]) => (
    <a key={machine} class="button" href={href({ machine })}>
      {title}
    </a>
  ));
  const shape = `${nodes.map(({ id }) => id)} ${letters}`;
  // biome-ignore lint/correctness/useExhaustiveDependencies: 100 nodes have 10,000 cells
  const matrix = useMemo(() => <Matrix nodes={nodes} />, [shape]);
  return (
    <>
      <Heading title="Cluster" actions={charts}>
        <span>{counted(nodes.length, 'node')}</span>
        {all > 0 && <span>{`${number(connected)} of ${number(all)} links connected`}</span>}
      </Heading>
      <Problems problems={problems} />
      <div class="columns">
        <div class="stack">
          {nodes.length > 1 && (
            <Card title="Links" aside={<span class="soft">A row is what one node sees</span>}>
              {matrix}
            </Card>
          )}
          <Card title="Nodes">
            <NodeTable nodes={nodes} />
          </Card>
        </div>
        <Card title="Latest events">
          {news.length === 0 && <Empty icon="check" title="No events yet" />}
          <ol class="news">
            {news.map((item) => (
              <NewsItem key={`${item.at} ${item.text}`} {...item} />
            ))}
          </ol>
        </Card>
      </div>
    </>
  );
}

function NodeTable({ nodes }: { nodes: Nodes }) {
  return (
    <table class="nodes">
      <thead>
        <tr>
          <th>Node</th>
          <th>Release</th>
          <th class="numeric">In memory</th>
          <th class="numeric">Up for</th>
        </tr>
      </thead>
      <tbody>
        {nodes.map(({ id, metadata = {}, upSince, instances, release, kinds }) => (
          <tr key={id}>
            <td>
              <a class="link" href={href({ machine: 'node:cluster', node: id })}>
                {id}
              </a>{' '}
              {instances === null && <Badge tone="alarm">no answer</Badge>}
              {Object.entries(metadata).map(([name, value]) => (
                <small key={name} class="metadata soft">{`${name}: ${value}`}</small>
              ))}
              <Kinds node={id} kinds={kinds ?? []} />
            </td>
            <td>{release ?? 'unknown'}</td>
            <td class="numeric">{instances === null ? 'unknown' : number(instances)}</td>
            <td class="numeric">{upSince === null ? 'unknown' : <Age since={upSince} />}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** The kinds that are the same on all nodes are collapsed, so that a deploy stands out. */
function Kinds({ node, kinds }: { node: string; kinds: readonly NodeKind[] }) {
  const notable = kinds.filter((each) => each.differs || each.missingEvents.length > 0);
  const others = kinds.filter((each) => !notable.includes(each));
  return (
    <>
      {notable.length > 0 && (
        <ul class="served" aria-label={`Kinds in which ${node} differs`}>
          {notable.map((each) => (
            <Kind key={each.kind} {...each} />
          ))}
        </ul>
      )}
      {others.length > 0 && (
        <details class="kinds">
          <summary>{counted(others.length, notable.length > 0 ? 'more kind' : 'kind')}</summary>
          <ul class="served" aria-label={`Kinds of ${node}`}>
            {others.map((each) => (
              <Kind key={each.kind} {...each} />
            ))}
          </ul>
        </details>
      )}
    </>
  );
}

function Kind({ kind, version, minorVersion, isOlder, missingEvents }: NodeKind) {
  const name = version === null ? kind : `${kind} v${versionText(version, minorVersion)}`;
  const lacks = missingEvents.length;
  if (!isOlder && lacks === 0) return <li>{name}</li>;
  return (
    <li>
      <Badge tone="warn">{isOlder ? `${name}, older` : name}</Badge>
      {lacks > 0 && ` lacks ${counted(lacks, 'event')}: ${missingEvents.join(', ')}`}
    </li>
  );
}

function Matrix({ nodes }: { nodes: Nodes }) {
  const isFew = nodes.length <= FEW;
  return (
    <Scroller label="Links between the nodes">
      <table class={isFew ? 'matrix' : 'matrix dense'}>
        <thead>
          <tr>
            <td />
            {nodes.map(({ id, name }) => (
              <th key={id} scope="col">
                <span>{name}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {nodes.map((from) => (
            <tr key={from.id}>
              <th scope="row">{from.name}</th>
              {nodes.map((to, column) => {
                const [look, text] = LINKS[from.links.charAt(column)] ?? [];
                const says = `${from.name} sees ${to.name}: ${text}`;
                // In a large cluster, only unhealthy links can be reached with the Tab key.
                const tabIndex = isFew || look === 'warn' || look === 'alarm' ? 0 : -1;
                const link = href({ machine: 'node:peer', key: to.id, node: from.id });
                return (
                  <td key={to.id}>
                    {look && (
                      <a
                        class={look}
                        href={link}
                        title={says}
                        aria-label={says}
                        tabIndex={tabIndex}
                      >
                        {isFew ? text : look === 'warn' ? '!' : look === 'alarm' && '×'}
                      </a>
                    )}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroller>
  );
}

function NewsItem({ type, text, nodes, at, times }: Headline) {
  const reporters = nodes.length > 3 ? `${nodes.length} nodes` : nodes.join(', ');
  return (
    <li class={ROUTINE.test(type) ? '' : 'notable'}>
      <div>
        <p title={text}>{text}</p>
        <small>{`${times > 1 ? `${number(times)} like this, ` : ''}reported by ${reporters}`}</small>
      </div>
      <Age since={at} />
    </li>
  );
}
