/** The whole cluster: troubles, connections and the latest events. */
import { to, view } from './live.js';
import { html } from './markup.js';
import { matrix } from './mesh.js';
import { ago, number } from './words.js';

/** By the kind of a finding or the type of an event. */
const SIGNS = {
  pile: 'silent',
  halted: 'silent',
  dead: 'refused',
  failing: 'silent',
  late: 'silent',
  silent: 'silent',
  mute: 'silent',
  seed: 'lost',
  lost: 'lost',
  cut: 'lost',
  refused: 'refused',
  'peer.refused': 'refused',
  'node.down': 'lost',
  'peer.unreachable': 'lost',
  'seed.unreachable': 'lost',
  'node.up': 'fine',
  'peer.fresh': 'fine',
  'guest.joined': 'fine',
  'guest.left': 'fine',
  'store.recovered': 'fine',
  'health.changed': 'fine',
  'seed.self': 'fine',
};

/** Shapes used by all views. */
export const signs = html`<svg class="unseen" aria-hidden="true"><defs>
  <g id="sign-silent"><path d="M8 1.5 15 14H1Z"/></g>
  <g id="sign-lost"><path class="stroke" d="M3 3l10 10M13 3 3 13"/></g>
  <g id="sign-refused"><circle class="stroke" cx="8" cy="8" r="5.6"/><path class="stroke"
    d="M4 12 12 4"/></g>
  <g id="sign-fine"><circle cx="8" cy="8" r="5"/></g>
</defs></svg>`;

const sign = (kind) => html`<svg class="sign ${SIGNS[kind] ?? 'silent'}" viewBox="0 0 16 16"
  aria-hidden="true"><use href="#sign-${SIGNS[kind] ?? 'silent'}"/></svg>`;

const finding = ({ kind, title, detail, since, place }) => html`<li class="finding"
  data-key="${kind} ${title.replace(/[\d,]+/, '')}">
  ${sign(kind)}
  <div><strong>${place.machine ? html`<a href="${to(place)}">${title}</a>` : title}</strong>
    <span>${detail}</span></div>
  <time>${since && (kind === 'refused' ? `${ago(since)} ago` : `for ${ago(since)}`)}</time></li>`;

const headline = ({ type, text, nodes, at, times }) => html`<li data-key="${at} ${text}">
  <time>${ago(at)}</time>${sign(type)}
  <span>${text} <small>${times > 1 && `${times} times, `}told by ${
    nodes.length > 3 ? `${nodes.length} nodes` : nodes.join(', ')
  }</small></span></li>`;

export function summary(wrong) {
  return wrong === 0
    ? 'All is well'
    : `${wrong} ${wrong === 1 ? 'thing needs' : 'things need'} a look`;
}

export function clusterView() {
  const { nodes, findings, news: log } = view.data;
  const rows = nodes.map((_, index) => view.data[`row:${index}`]).join('');
  const links = rows.length - nodes.length;
  const sound = rows.split('.').length - 1;
  const wrong = findings.length;
  const linked = sound === links ? `all ${number(links)}` : `${number(sound)} of ${number(links)}`;
  return html`<main id="main" tabindex="-1">
    <div class="wide-part">
      <header><h1>${summary(wrong)}</h1><p>${nodes.length} ${nodes.length === 1 ? 'node' : 'nodes'}${
        links > 0 && `, ${linked} links sound`
      }</p></header>
      ${wrong > 0 && html`<ul class="findings">${findings.map(finding)}</ul>`}
      ${matrix()}
    </div>
    <div class="side"><section class="panel"><div class="past"><h2>What just happened</h2>
      ${log.length === 0 && html`<p class="soft">Nothing worth a line.</p>`}
      <ol class="events log">${log.map(headline)}</ol>
    </div></section></div>
  </main>`;
}
