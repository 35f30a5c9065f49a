/** The frame of the page, and what keys and the pointer do. */
import { clusterView, signs, summary } from './cluster.js';
import { drawing, showSteps } from './drawing.js';
import { instancePanel } from './instance.js';
import { drawn, find, follow, isOne, placeNow, to, view } from './live.js';
import { html, show } from './markup.js';
import { cellAt, cellBeside, moveCursor, placeOfCursor } from './mesh.js';
import { foundPanel, listPanel, statesPanel } from './panels.js';
import { isOwn, number, titleOf } from './words.js';

const app = document.getElementById('app');
const root = document.documentElement;
const isSmall = () => innerWidth <= 1060;

const alarm = html`<svg class="sign" viewBox="0 0 16 16" role="img" aria-label="needs a look">
  <use href="#sign-silent"/></svg>`;

function navigation() {
  const { cluster, machines, nodes, wrong } = view.data.nav;
  const { machine: open = '' } = view.place;
  const item = ([
    id,
    title,
    count,
    isAlarming,
  ]) => html`<li data-key="${id}"><a href="${to({ machine: id })}"
    aria-current="${open === id ? 'page' : 'false'}"><span>${title}</span>${isAlarming && alarm}
    <small>${number(count)}</small></a></li>`;
  const group = (title, belongs) => {
    const members = machines.filter(([id]) => belongs(id));
    const named = members.map(([id, , ...rest]) => [id, titleOf(id), ...rest]);
    return members.length > 0 && html`<h2>${title}</h2><ul>${named.map(item)}</ul>`;
  };
  return html`<nav aria-label="Charts">
    <p class="brand">chartmesh<small title="${cluster}">${cluster}</small></p>
    <form id="find" role="search"><input name="id" placeholder="Find an id" autocomplete="off"
      aria-label="Find an instance by its id" spellcheck="false" data-keep><kbd aria-hidden="true">/</kbd></form>
    <ul>${item(['', 'Cluster', nodes, wrong > 0])}</ul>
    ${group('Entities', (id) => id.startsWith('entity:'))}
    ${group('Actors', (id) => !id.startsWith('entity:') && !isOwn(id))}
    ${group('Inside the nodes', isOwn)}
    <p class="foot"><span>${view.isLive ? 'Live, read-only' : 'Not live'}</span>
      <button type="button" id="theme">${root.dataset.theme === 'dark' ? 'Light' : 'Dark'}<span
      class="unseen"> colours</span></button></p>
  </nav>`;
}

function chartView() {
  const { place, data } = view;
  const { machine, state } = place;
  const title = html`<h1>${titleOf(machine)}</h1>`;
  if (data.absent) {
    return html`<main id="main" tabindex="-1"><div class="wide-part"><header>${title}</header>
      <p>${
        data.absent.length > 0
          ? `Nobody knows whether this chart runs: no answer from ${data.absent.join(', ')}.`
          : 'No node runs this chart now.'
      }</p></div></main>`;
  }
  const known = drawn();
  const one = isOne(place) && !data.one.isMissing ? data.one : null;
  const about = one
    ? html`<bdi class="key">${one.title}</bdi>: <span class="way">its way so far</span>, <span class="next">what may come next</span>`
    : amounts(data.size);
  const panel = isOne(place)
    ? instancePanel
    : state
      ? listPanel
      : place.field
        ? foundPanel
        : statesPanel;
  return html`<main id="main" tabindex="-1" class="${isOne(place) ? 'deep one' : state ? 'deep' : ''}" data-key="${machine}">
    <div class="wide-part">
      <header>${title}<p>${about}</p></header>
      ${(!known || known.isDrawing) && html`<p class="soft">Drawing the chart …</p>`}
      ${known?.drawing && drawing(known, one)}
      ${
        known?.advice &&
        html`<p class="advice">To see this chart as a drawing, run
        <code>${known.advice}</code> in your project.</p>`
      }
    </div>
    <div class="side">${known && panel(known)}</div>
  </main>`;
}

function amounts(size) {
  if (!size) return '';
  const [total, nodes, ended, halted] = size;
  return html`${number(total)} on ${nodes} ${nodes === 1 ? 'node' : 'nodes'}${
    ended > 0 && `, ${number(ended)} have ended`
  }${halted > 0 && html`, <b class="alarm">${number(halted)} halted</b>`}`;
}

function banner() {
  const { problem } = view.data;
  if (view.isLive && !problem) return '';
  const at = new Date(view.lostAt).toLocaleTimeString('en-GB');
  const lost = `No connection. This is what was known at ${at}; trying again.`;
  return html`<p class="banner" role="alert">${view.isLive ? `The cluster does not answer: ${problem}` : lost}</p>`;
}

function render() {
  if (!view.data || document.hidden) return;
  if (!view.data.nav) return show(app, html`<div id="app">${banner()}</div>`);
  show(
    app,
    html`<div id="app" class="${view.isLive ? '' : 'stale'}">${signs}${banner()}${navigation()}${
      view.place.machine ? chartView() : clusterView()
    }</div>`,
  );
}

/** For screen readers. */
function say(text) {
  document.getElementById('said').textContent = text;
}

/** The place before, to know a new one. */
let before = '';
/** The drawing of this place has come, and was moved to what matters in it. */
let hasAimed = false;
/** How many things needed a look. */
let wrong = 0;

follow((kind, steps) => {
  render();
  if (steps && !isOne(view.place)) {
    const known = drawn();
    if (known?.drawing) showSteps(known, steps);
  }
  if (kind === 'whole' && before !== to(view.place)) arrive();
  if (!hasAimed) aim();
  const { wrong: found = wrong } = view.data?.nav ?? {};
  if (found > wrong) say(summary(found));
  wrong = found;
});

/** After a way to another place: its title, and the top of the page. */
function arrive() {
  const { machine, state } = view.place;
  const isSameChart = before.startsWith(to({ machine }));
  before = to(view.place);
  const inner = state?.slice(state.lastIndexOf('.') + 1);
  const name = view.data.one?.title ?? inner ?? (machine ? titleOf(machine) : 'cluster');
  document.title = `${name} – chartmesh`;
  say(name);
  // The link that led here may be gone.
  if (document.activeElement === document.body)
    document.getElementById('main')?.focus({ preventScroll: true });
  if (!isSameChart || isSmall()) scrollTo(0, 0);
  hasAimed = false;
}

/** The first drawing of a chart comes seconds after its place. */
function aim() {
  const box = document.querySelector('.drawing');
  hasAimed = box !== null;
  const target = box?.querySelector('.state.leaf.lit, .state .ring, .state.piled');
  if (target && !isSmall()) target.scrollIntoView({ block: 'nearest' });
  if (target && box.scrollWidth > box.clientWidth) {
    const [outer, inner] = [box.getBoundingClientRect(), target.getBoundingClientRect()];
    box.scrollLeft += inner.left - outer.left - (outer.width - inner.width) / 2;
  }
}

const openCell = () => {
  const place = placeOfCursor();
  if (place) location.hash = to(place);
};

app.addEventListener('pointermove', (event) => {
  if (view.data?.nodes && moveCursor(cellAt(event))) render();
});
app.addEventListener('click', (event) => {
  if (event.target.id === 'theme') {
    root.dataset.theme = root.dataset.theme === 'dark' ? 'light' : 'dark';
    localStorage.setItem('theme', root.dataset.theme);
    render();
  } else if (cellAt(event) && !event.target.closest('a')) {
    moveCursor(cellAt(event));
    openCell();
  }
});
app.addEventListener('submit', async (event) => {
  event.preventDefault();
  const { id, field, value } = event.target.elements;
  if (field) {
    location.hash = to({ machine: view.place.machine, field: field.value, value: value.value });
    return;
  }
  const { place, problem = '' } = await find(id.value);
  id.setCustomValidity(problem);
  if (place) location.hash = to(place);
  else id.reportValidity();
});
app.addEventListener('input', ({ target }) => target.setCustomValidity(''));
document
  .getElementById('skip')
  .addEventListener('click', () => document.getElementById('main')?.focus());

addEventListener('keydown', (event) => {
  const { key, target } = event;
  if (
    target.matches?.('input, select') ||
    !view.data ||
    event.ctrlKey ||
    event.metaKey ||
    event.altKey
  )
    return;
  if (key === '/') {
    event.preventDefault();
    document.querySelector('#find input').focus();
  }
  const place = placeNow();
  const { machine, state } = place;
  if (key === 'Escape' && machine)
    location.hash = to(isOne(place) ? { machine, state } : state || place.field ? { machine } : {});
  if (target.id !== 'mesh') return;
  if (key === 'Enter') openCell();
  const cell = cellBeside(key);
  if (!cell) return;
  event.preventDefault();
  moveCursor(cell);
  render();
  say(document.querySelector('.mesh figcaption').textContent);
});
addEventListener('resize', render);

const isDark = matchMedia('(prefers-color-scheme: dark)').matches;
root.dataset.theme = localStorage.getItem('theme') ?? (isDark ? 'dark' : 'light');
