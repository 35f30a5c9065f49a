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
  for (const { node, type, about, text, at, times } of news) {
    const reporter = names.get(node) ?? node;
    const refusal = refusedHandshakeIn(text, reporter);
    const said = refusal
      ? `${refusal.title}: ${refusal.why}`
      : (SENTENCES[type]?.(names.get(about ?? '') ?? about ?? '', text) ?? shortened(text, names));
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

/**
 * Shortens a log message for display: node ids become names, and long words, such as keys of up to
 * 1,024 bytes, are cut.
 */
function shortened(text: string, names: ReadonlyMap<string, string>): string {
  const named = [...names].reduce((said, [id, name]) => said.replaceAll(id, name), text);
  return named.replace(/(\S{80})\S{4,}/gu, '$1...');
}
