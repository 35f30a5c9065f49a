/** An instance beside a drawing: its awaited events, last steps and context. */
import { now, to, view } from './live.js';
import { html } from './markup.js';
import { ago, clearNameIn, commandFor, countdown, isOverdue, number, span } from './words.js';

export function instancePanel({ chart }) {
  const { place, data } = view;
  const { machine, state } = place;
  const { one } = data;
  const back = html`<a class="back" href="${to({ machine, state })}">${
    state ? `All in ${clearNameIn(chart, state)}` : 'All states'
  }</a>`;
  if (one.isMissing) {
    return html`<section class="panel" data-key="gone"><div class="now">${back}<h2>${one.title}</h2>
      <p>${
        one.silent
          ? `Nobody knows whether it still exists: no answer from ${one.silent.join(', ')}.`
          : 'It has ended, and no node holds it any more.'
      }</p></div></section>`;
  }
  const waits = one.status === 'active' && !one.halted ? waitsFor(chart, one) : [];
  return html`<section class="panel" data-key="one ${place.node} ${place.key}"><div class="now">
    ${back}
    <h2><bdi class="key" title="${one.title}">${one.title}</bdi></h2>
    <p>${whereabouts(one)}</p>
    ${one.halted && html`<p class="common"><b>Halted:</b> <bdi>${one.halted}</bdi></p>`}
    ${waits.length > 0 && html`<h3>Waits for</h3>${waits}`}
    ${deferred(one)}
    ${progress(one)}
    ${command(place, one)}
    </div><div class="past">
    ${one.history ? history(chart, one.history) : lastEvents(chart, place, one)}
    <h3>Context</h3>
    <div class="context">${value(one.context)}</div>
  </div></section>`;
}

const ENDS = { done: 'It has ended', error: 'It has failed', stopped: 'It was stopped' };

function whereabouts({ status, node, since, halted, isAwake, isUnreadable }) {
  const where = node ? html` on <b>${node}</b>` : '';
  if (halted)
    return html`${isUnreadable ? 'Unreadable' : 'Halted'}${where}, in its state for ${ago(since)}.`;
  if (status !== 'active') return html`${ENDS[status]}${where}, ${ago(since)} ago.`;
  if (!isAwake) {
    return html`Asleep for now: an event or a delay wakes it${where}. In its state for ${ago(since)}.`;
  }
  return html`Runs${where}, for ${ago(since)} without a change of state.`;
}

/** The events that wait until no state defers them, in the order in which they will run. */
function deferred({ deferred: events = [] }) {
  if (events.length === 0) return '';
  const lines = events.map(({ event: type, at }) => wait(type, `for ${ago(at)}`));
  return html`<h3>Deferred events</h3><div class="wait"><ul>${lines}</ul></div>`;
}

/** The last report of each open step that has made one. */
function progress({ invocations = [] }) {
  return invocations
    .flatMap(({ work = [] }) => work)
    .filter((step) => step.progress !== undefined)
    .map(
      (step) => html`<h3>Progress of <bdi>${step.name}</bdi></h3>
        <div class="context">${value(step.progress)}</div>`,
    );
}

/** The page only reads. People act by the program. */
function command(place, one) {
  const line = commandFor(place, one);
  // No retry helps before another release reads the record.
  if (!line || one.isUnreadable) return '';
  return html`<h3>${one.halted ? 'Resume it' : 'Send an event'}</h3>
    <p><code>${line}</code></p>`;
}

function lastEvents(chart, { machine }, { steps, hasAllSteps }) {
  if (steps.length === 0 && hasAllSteps) return '';
  const known = steps.map((step, index) => event(chart, step, steps[index - 1])).reverse();
  const isStored = machine.startsWith('entity:');
  return html`<h3>Last events</h3>
    ${known.length > 0 && html`<ol class="events line">${known}</ol>`}
    ${
      !hasAllSteps &&
      html`<p class="soft">${known.length > 0 ? 'Earlier ones' : 'They'} are not known: a node keeps
        the last 8${isStored && ', until the entity sleeps, moves or fails'}.</p>`
    }`;
}

function history(chart, { steps, earlier }) {
  const known = steps.map((step, index) => event(chart, step, steps[index - 1])).reverse();
  return html`<h3>History</h3>
    ${known.length > 0 ? html`<ol class="events line">${known}</ol>` : html`<p class="soft">No step is stored.</p>`}
    ${earlier > 0 && html`<p class="soft">Earlier steps: ${number(earlier)}. <code>chartmesh history</code> has all that are kept.</p>`}`;
}

/** With the states that the event has led to. */
function event({ names, states }, { at, event, state, edges, by }, before) {
  const known = before?.state.split(', ') ?? [];
  const entered = state.split(', ').filter((each) => !known.includes(each));
  const last = entered.map((path) => {
    const parts = path.split('.');
    const isShared = states.filter(({ name }) => name === parts.at(-1)).length > 1;
    return parts.slice(isShared ? -2 : -1).join('.');
  });
  return html`<li data-key="${at} ${event}"><time>${ago(at)}</time>
    <span><b>${(names[event] ?? event) || (edges.length > 0 ? 'at once' : 'unknown')}</b>${
      last.length > 0 && html` <small>now ${last.join(', ')}</small>`
    }${by && html` <small>by <bdi>${by}</bdi></small>`}</span></li>`;
}

function waitsFor(chart, one) {
  const outer = new Set(chart.states.map(({ parent }) => parent));
  const active = chart.states.filter(
    ({ id, parent, type }) => one.states[id] !== undefined && parent !== null && type !== 'final',
  );
  return active.toReversed().flatMap((state) => {
    const edges = chart.edges.filter(({ from }) => from === state.id);
    const lines = [
      ...state.invokes.map((call) => invocation(call, state, one)),
      ...edges.filter(({ delay }) => delay !== null).map((edge) => delayed(chart, edge, one)),
      ...edges.filter(isEvent).map((edge) => wait(edge.label, nextOf(chart, edge))),
    ].filter(Boolean);
    if (lines.length === 0) return [];
    const name = clearNameIn(chart, state.id);
    const where = outer.has(state.id) ? `anywhere in ${name}` : `in ${name}`;
    return [html`<div class="wait"><h4>${where}</h4><ul>${lines}</ul></div>`];
  });
}

/** XState sends the other events itself. */
const isEvent = ({ event, delay }) =>
  delay === null && event !== '' && !event.startsWith('xstate.');

const wait = (text, next) => html`<li><b>${text}</b><span>${next}</span></li>`;

const nextOf = (chart, { to: targets }) =>
  targets.length === 0
    ? 'stays here'
    : `then ${targets.map((id) => clearNameIn(chart, id)).join(', ')}`;

/** A declared `Infinity` arrives as null. */
const stuckAfter = (usual, declared) =>
  declared === undefined ? 4 * (usual ?? Infinity) + 10_000 : (declared ?? Infinity);

function invocation(call, { id }, { states }) {
  const [, , , usual = null, , declared] = view.data[`state:${id}`] ?? [];
  const runs = now() - states[id];
  const isLate = runs > stuckAfter(usual, declared);
  return html`<li class="${isLate ? 'alarm' : ''}"><b>${call}</b>
    <span>runs for ${span(runs)}${isLate && `, ${declared === undefined ? `usual ${span(usual)}` : `should take ${span(declared)}`}`}</span></li>`;
}

function delayed(chart, edge, { delays, states }) {
  const due = delays.find(({ event }) => event === edge.event)?.due;
  if (due === undefined) return '';
  const since = states[edge.from];
  const part = Math.min(1, Math.max(0, (now() - since) / (due - since)));
  return html`<li><b class="${isOverdue(due) ? 'alarm' : 'due'}">${countdown(due)}</b><span>${nextOf(chart, edge)}</span>
    <progress aria-hidden="true" value="${part.toFixed(2)}"></progress></li>`;
}

const HIDDEN = '[hidden]';
const MAX_DEPTH = 6;

function value(entry, depth = 0) {
  if (entry === HIDDEN) {
    return html`<span class="hidden" title="Its name says that it is private">hidden</span>`;
  }
  if (entry === null || typeof entry !== 'object') {
    return html`<span>${entry === undefined ? 'none' : JSON.stringify(entry)}</span>`;
  }
  const entries = Object.entries(entry);
  if (entries.length === 0) return html`<span class="soft">none</span>`;
  if (depth >= MAX_DEPTH) return html`<span class="soft">…</span>`;
  if (Array.isArray(entry))
    return html`<ol>${entry.map((item) => html`<li>${inLine(item, depth)}</li>`)}</ol>`;
  return html`<dl>${entries.map(
    ([name, inner]) => html`<div><dt>${name}</dt><dd>${value(inner, depth + 1)}</dd></div>`,
  )}</dl>`;
}

/** An object in a list, without the names of its fields. */
function inLine(item, depth) {
  if (item === null || typeof item !== 'object') return value(item, depth + 1);
  return Object.values(item).map(
    (part, index) => html`${index > 0 && ', '}${value(part, depth + 1)}`,
  );
}
