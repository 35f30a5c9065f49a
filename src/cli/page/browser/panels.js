/** Beside a drawing: the states of the chart, or the instances in one of them. */
import { searchForm, troubleOfKind } from './kind.js';
import { to, view } from './live.js';
import { html } from './markup.js';
import { ago, clearNameIn, isOwn, number, pathOf, span } from './words.js';

export function statesPanel({ chart }) {
  const { machine } = view.place;
  const outer = new Set(chart.states.map(({ parent }) => parent));
  const rows = chart.states
    .filter(({ id, type }) => !outer.has(id) && type !== 'final' && view.data[`state:${id}`])
    .map(({ id }) => [id, ...view.data[`state:${id}`]])
    .sort(([, , oldest, trouble], [, , older, more]) => more - trouble || oldest - older);
  const { halted = [] } = view.data;
  return html`<section class="panel" data-key="states"><div class="past">
    ${searchForm()}${troubleOfKind()}
    ${
      halted.length > 0 &&
      html`<h2>${view.data.trouble ? 'Halted longest' : 'Halted after an error'}</h2>${table(machine, undefined, halted)}`
    }
    <h2>Longest in their state</h2>
    ${rows.length === 0 && html`<p class="soft">No instance runs now.</p>`}
    ${
      rows.length > 0 &&
      html`<table>
      <thead><tr><th>State</th><th class="n">Here</th><th class="n">Oldest</th>
        <th class="n">Usual</th></tr></thead>
      <tbody>${rows.map(
        ([id, count, oldest, trouble, usual]) => html`<tr data-key="${id}"
          class="${trouble > 0 ? 'piled' : ''}">
        <td><a href="${to({ machine, state: id })}">${clearNameIn(chart, id)}</a></td>
        <td class="n">${number(count)}</td><td class="n">${ago(oldest)}</td>
        <td class="n soft">${usual === null ? '–' : span(usual)}</td></tr>`,
      )}</tbody></table>
    <p class="soft note">Usual: nine of ten instances leave the state within this time.</p>`
    }
  </div></section>`;
}

/** The entities with one value of an indexed field. */
export function foundPanel() {
  const { machine, field, value = '' } = view.place;
  const { rows = [], hasMore, problem } = view.data.found ?? {};
  const none = problem ? `The search has failed: ${problem}` : 'No entity has this value.';
  return html`<section class="panel" data-key="found"><div class="now">
    <a class="back" href="${to({ machine })}">All states</a>
    ${searchForm()}
    <h2>${field} is <bdi>${value}</bdi></h2>
    ${rows.length > 0 ? table(machine, undefined, rows, 'State') : html`<p class="soft">${none}</p>`}
    ${hasMore && html`<p class="soft note">The first ${rows.length}, by their keys.</p>`}
  </div></section>`;
}

export function listPanel({ chart }) {
  const { machine, state: id } = view.place;
  const { list = [], came, shared = [], on } = view.data;
  const [count = 0, oldest, trouble = 0, usual, isAtLeast, declared] =
    view.data[`state:${id}`] ?? [];
  const { invokes = [] } = chart.states.find((state) => state.id === id) ?? {};
  const rows = innerWidth > 1060 ? list : list.slice(0, 12);
  // Entities may sleep in their store, on no node.
  const nodes = on > 0 && `, on ${on} ${on === 1 ? 'node' : 'nodes'}`;
  const where = html`<strong>${number(count)}</strong> here${nodes}, the oldest for <strong>${ago(oldest)}</strong>.`;
  return html`<section class="panel" data-key="list ${id}"><div class="now">
    <a class="back" href="${to({ machine })}">All states</a>
    <h2>${pathOf(chart, id)}</h2>
    <p>${count === 0 ? 'No instance is here now.' : where}
      ${
        trouble > 0 &&
        !isOwn(machine) &&
        html`<strong class="alarm">${isAtLeast && 'At least '}${number(trouble)} ${trouble === 1 ? 'is' : 'are'}
        ${declared === undefined ? `far beyond the usual ${span(usual)}` : `beyond the ${span(declared)} that it should take`}.</strong>`
      }
      ${invokes.length > 0 && count > 0 && html`Each waits for <b>${invokes.join(', ')}</b>.`}</p>
    ${shared.map(common)}
    ${came && arrivals(came)}
    ${rows.length > 0 && table(machine, id, rows)}
    ${
      count > rows.length &&
      html`<p class="soft note">The ${rows.length} oldest of ${number(count)}.
      The search finds any other by its id.</p>`
    }
  </div></section>`;
}

const common = ({ field, value, stuck, others }) => html`<p class="common">
  In common: <b>${field} ${value}</b>
  <small>${stuck[0]} of ${stuck[1]} looked at, elsewhere ${others[0]} of ${others[1]}</small></p>`;

function arrivals({ first, counts }) {
  const most = Math.max(...counts);
  const bar = (count, index) => {
    const height = (count / most) * 44;
    return html`<rect x="${index * 10}" y="${44 - height}" width="8.5" height="${height}"/>`;
  };
  return html`<figure class="came" aria-label="When those came that are still here">
    <svg viewBox="0 0 320 44" preserveAspectRatio="none" aria-hidden="true">${counts.map(bar)}</svg>
    <figcaption><span>came ${ago(first)} ago</span><span>now</span></figcaption></figure>`;
}

function table(machine, state, rows, second = 'Node') {
  const own = isOwn(machine);
  return html`<table>
    <thead><tr><th>Instance</th>${!own && html`<th>${second}</th>`}<th class="n">For</th></tr></thead>
    <tbody>${rows.map(
      ([title, where, since, key, node, halted, isIn]) => html`<tr data-key="${node} ${key}"
        class="${halted ? 'piled' : ''}">
      <td><a href="${to({ machine, state, key, node })}" class="key" dir="auto">${title}</a></td>
      ${!own && html`<td class="soft">${isIn ?? where ?? 'asleep'}</td>`}
      <td class="n">${ago(since)}</td></tr>`,
    )}</tbody></table>`;
}
