/**
 * Summarizes the recent events of the cluster. An event that several nodes report is listed once.
 */
import type { Headline } from '../protocol/views.ts';
import { refusedHandshakeIn } from './refused-handshake.ts';
import type { ClusterNews } from './source.ts';

/**
 * Equal reports within this time count as one event, since nodes notice the same thing up to a few
 * heartbeats apart.
 */
const SAME_MS = 30_000;
const MAX_HEADLINES = 24;

const SENTENCES: Readonly<Record<string, (name: string, text: string) => string>> = {
  'node.up': (name) => `${name} is connected`,
  'node.down': (name, text) =>
    text.includes('graceful_shutdown') ? `${name} has left` : `${name} is down`,
  'peer.suspect': (name) => `${name} is silent`,
  'peer.fresh': (name) => `${name} answers again`,
  'peer.unreachable': (name) => `${name} cannot be reached`,
};

/** `news` must be sorted newest first. */
export function headlinesOf(
  news: readonly ClusterNews[],
  names: ReadonlyMap<string, string>,
): readonly Headline[] {
  const found: Headline[] = [];
  for (const { node, type, about, text, at, times, outages } of withOutages(news)) {
    const reporter = names.get(node) ?? node;
    const refusal = refusedHandshakeIn(text, reporter);
    const sentence = refusal
      ? `${refusal.title}: ${refusal.why}`
      : (SENTENCES[type]?.(names.get(about ?? '') ?? about ?? '', text) ?? shortened(text, names));
    const said = sentence + outagesText(type, outages);
    // An outage has one event for each entity, which would push out all other events.
    const isOfEntity = text.startsWith('entity ');
    const isSame = (other: Headline) => (isOfEntity ? other.type === type : other.text === said);
    const known = found.findIndex((each) => isSame(each) && each.at - at < SAME_MS);
    const same = found[known];
    if (!same) found.push({ type, text: said, at, nodes: [reporter], times });
    else {
      const nodes = [...new Set([...same.nodes, reporter])].sort();
      found[known] = { ...same, nodes, times: same.times + (isOfEntity ? times : 0) };
    }
  }
  return found.slice(0, MAX_HEADLINES);
}

const isLoss = ({ type, text }: ClusterNews) =>
  type === 'node.down' && !text.includes('graceful_shutdown');

/**
 * Replaces each series of outages of a node by the reports of its latest state, with the number of
 * outages. Otherwise the list would show the node as both down and connected. A series ends at a
 * pause of `SAME_MS`.
 */
function withOutages(news: readonly ClusterNews[]): readonly (ClusterNews & { outages: number })[] {
  const seriesOf = new Map<ClusterNews, ClusterNews[]>();
  const open = new Map<string | null, ClusterNews[]>();
  for (const item of news.filter(({ type }) => type in SENTENCES)) {
    const later = open.get(item.about) ?? [];
    const continues = (later.at(-1)?.at ?? Number.POSITIVE_INFINITY) - item.at < SAME_MS;
    if (!continues && item.type !== 'node.up' && item.type !== 'node.down') continue;
    const series = continues ? later : [];
    series.push(item);
    open.set(item.about, series);
    seriesOf.set(item, series);
  }
  return news.flatMap((item) => {
    const series = seriesOf.get(item) ?? [];
    const losses = new Map<string, number>();
    for (const { node, times } of series.filter(isLoss)) {
      losses.set(node, (losses.get(node) ?? 0) + times);
    }
    // A node that has not lost the peer must not appear to report its outages.
    if (!losses.has(item.node)) return [{ ...item, outages: 0 }];
    const latest = series.find(({ node }) => losses.has(node)) ?? item;
    const isSameState = item.type === latest.type && isLoss(item) === isLoss(latest);
    if (!isSameState || latest.at - item.at >= SAME_MS) return [];
    return [{ ...item, outages: Math.max(...losses.values()) }];
  });
}

/** A node keeps only its latest events, so a long series has more outages than are counted here. */
function outagesText(type: string, outages: number): string {
  const count = outages > 1 ? `at least ${outages} outages` : '1 outage';
  if (type === 'node.up' && outages > 0) return ` again, after ${count}`;
  return outages > 1 ? ` (${count})` : '';
}

/**
 * Shortens a log message for display: node ids become names, and long words, such as keys of up to
 * 1,024 bytes, are cut.
 */
function shortened(text: string, names: ReadonlyMap<string, string>): string {
  const named = [...names].reduce((said, [id, name]) => said.replaceAll(id, name), text);
  return named.replace(/(\S{80})\S{4,}/gu, '$1...');
}
