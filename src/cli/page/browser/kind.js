/** What the store knows about a whole kind of entities: its trouble, and its indexed fields. */
import { to, view } from './live.js';
import { html } from './markup.js';
import { ago, number } from './words.js';

export function searchForm() {
  const { fields = [] } = view.data;
  if (fields.length === 0) return '';
  const option = (name) =>
    html`<option ${name === view.place.field && html`selected`}>${name}</option>`;
  return html`<form class="where" role="search" data-key="where ${fields.join()}" data-keep>
    <select name="field" aria-label="Indexed field">${fields.map(option)}</select>
    <input name="value" value="${view.place.value}" placeholder="Find by its value" autocomplete="off"
      aria-label="Find entities by the value of the field" spellcheck="false"></form>`;
}

export function troubleOfKind() {
  const { trouble } = view.data;
  if (!trouble) return '';
  const { causes, deadLetters, late, lateSince, oldVersions, feeds } = trouble;
  const lagging = feeds.filter(({ waiting }) => waiting > 0);
  const rows = [
    deadLetters > 0 && row('Dead letters', deadLetters),
    late > 0 && row(`Late delays or messages, by up to ${ago(lateSince)}`, late),
    ...lagging.map(({ name, waiting, since }) =>
      row(`Feed ${name}, ${ago(since)} behind`, waiting),
    ),
    oldVersions !== 0 && row('Of an older version', oldVersions),
  ].filter(Boolean);
  if (causes.length + rows.length === 0) return '';
  return html`<div class="kind-trouble" data-key="trouble">
    ${causes.length > 0 && html`<h2>Halted after an error</h2>${causes.map(cause)}`}
    ${rows.length > 0 && html`<table><tbody>${rows}</tbody></table>`}</div>`;
}

const row = (text, count) =>
  html`<tr><td>${text}</td><td class="n">${count === null ? 'being counted' : number(count)}</td></tr>`;

function cause({ text, count, isUnreadable, keys }) {
  const { machine } = view.place;
  const link = (key) => html`<a class="key" dir="auto" href="${to({ machine, key })}">${key}</a>`;
  return html`<p class="common"><b>${number(count)} ${isUnreadable ? 'unreadable' : 'halted'}:</b>
    <bdi>${text}</bdi><small>${count > keys.length && 'Such as '}${keys.map(link)}</small></p>`;
}
