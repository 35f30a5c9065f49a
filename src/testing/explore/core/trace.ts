/** The trace of a run as data, and its two renderings: lines of text and a Mermaid diagram. */

/** One thing that happened in a run of `explore`. */
export interface TraceEntry {
  /**
   * - `action`: an action of `will` or `may`, or an operator's retry.
   * - `choice`: `maybe` returned true.
   * - `request`, `response`: an attempt of a step sent its request, or got its response.
   * - `transition`: an entity stored a transition.
   * - `send`: an entity stored a message for another one.
   * - `delivery`: such a message was delayed, or arrived late.
   * - `note`: another result of the node's work, such as a refusal, a timeout or a halt.
   * - `crash`, `time`: the process crashed, or time passed.
   */
  readonly type:
    | 'action'
    | 'choice'
    | 'request'
    | 'response'
    | 'transition'
    | 'send'
    | 'delivery'
    | 'note'
    | 'crash'
    | 'time';
  /** The line of the trace, without its indentation and its leading `!` or `?`. */
  readonly text: string;
  /** Whether this entry counts as a fault or as a choice; null if it is neither. */
  readonly cost: 'fault' | 'choice' | null;
  /** The entity (`kind/key`) or the step that acts; null otherwise. */
  readonly from: string | null;
  /** The entity or the step that receives a request, a response or a message; otherwise null. */
  readonly to: string | null;
}

export type Parties = Partial<Pick<TraceEntry, 'from' | 'to'>>;

export function entryOf(
  type: TraceEntry['type'],
  text: string,
  { from = null, to = null }: Parties = {},
  cost: TraceEntry['cost'] = null,
): TraceEntry {
  return { type, text, cost, from, to };
}

/** Whether the entry is the node's reaction to the entry before it. */
export function isReaction({ type }: TraceEntry): boolean {
  return type === 'transition' || type === 'send' || type === 'note';
}

const MARKS = { fault: '! ', choice: '? ' };

export function lineOf(entry: TraceEntry): string {
  if (entry.cost !== null) return MARKS[entry.cost] + entry.text;
  return (isReaction(entry) ? '    ' : '  ') + entry.text;
}

const ARROWS: Partial<Record<TraceEntry['type'], string>> = {
  request: '->>',
  response: '-->>',
  send: '-)',
  delivery: '--)',
};

/** The source of a Mermaid sequence diagram, with a lifeline for each entity and each step. */
export function mermaidOf(entries: readonly TraceEntry[]): string {
  const names = ['outside', ...new Set(entries.flatMap(({ from, to }) => [from, to]))].filter(
    (name) => name !== null,
  );
  const idOf = (name: string | null) => `p${name === null ? 0 : names.lastIndexOf(name)}`;
  const lines = entries.map(({ type, text, cost, from, to }) => {
    const label = escaped((cost === null ? '' : MARKS[cost]) + text);
    const arrow = ARROWS[type];
    if (arrow) return `${idOf(from)}${arrow}${idOf(to)}: ${label}`;
    const isForAll = (type === 'crash' || type === 'time') && names.length > 1;
    return `Note over ${isForAll ? `p0,p${names.length - 1}` : idOf(from)}: ${label}`;
  });
  const participants = names.map((name, at) => `participant p${at} as ${escaped(name)}`);
  return ['sequenceDiagram', ...participants, ...lines].join('\n  ');
}

/** Replaces what Mermaid would read as syntax, HTML or Markdown by its entity code. */
function escaped(text: string): string {
  return text.replace(/[#;<>&%`$"\\\p{Cc}]|(?<=wrap):/gu, (sign) => `#${sign.codePointAt(0)};`);
}
