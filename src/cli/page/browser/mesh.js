/** Who sees whom, as a matrix: rows look, columns are seen. */
import { to, view } from './live.js';
import { html } from './markup.js';
import { ago, number } from './words.js';

const SEES = {
  '.': 'connected',
  s: 'silent',
  x: 'no connection, dials',
  g: 'greeting',
  l: 'has left',
  i: 'not connected',
  '-': 'itself',
  '?': 'not known',
};
const isTrouble = (letter) => letter === 's' || letter === 'x';

/** With so many nodes the cells have words, if each is so wide. */
const FEW = 8;
const WORDS_PX = 76;
/** About the width of a letter in the names beside words, and beside signs. */
const LETTER_PX = { big: 7.4, small: 5.6 };
/** The length of a slanted name, and the distance to the next one. */
const SLANT_PX = { length: 68, apart: 22 };
/** The cell under the pointer or chosen by arrow keys: row and column. */
let cursor = null;

/** The end of a long name tells nodes apart, as with the pods of Kubernetes. */
function fitted(name, widthPx, letterPx) {
  const most = Math.floor(widthPx / letterPx);
  return name.length <= most ? name : html`…${name.slice(1 - most)}<title>${name}</title>`;
}

function sizes(nodes) {
  const count = nodes.length;
  const isSmall = innerWidth <= 1060;
  const room = Math.max(
    240,
    isSmall ? innerWidth - 32 : Math.min(innerWidth - 188 - 320 - 50, 900),
  );
  const letters = Math.max(10, ...nodes.map(([name]) => name.length));
  const leftFor = (letterPx) => Math.min(Math.ceil(letters * letterPx) + 8, room / 5);
  const isFew = count <= FEW && (room - leftFor(LETTER_PX.big)) / count >= WORDS_PX;
  const isNamed = count <= FEW || room > 500;
  const letterPx = isFew ? LETTER_PX.big : LETTER_PX.small;
  const left = isNamed ? leftFor(letterPx) : 0;
  const right = isFew || !isNamed ? 0 : 64;
  if (isFew) {
    const cell = Math.min(190, Math.floor((room - left) / count));
    return { isFew, isNamed, letterPx, left, right, cell, tall: 64, top: 28 };
  }
  const high = isSmall ? 99 : Math.max(11, (innerHeight - 300) / count);
  const cell = Math.floor(Math.min((room - left - right) / count, high, 40) * 2) / 2;
  return { isFew, isNamed, letterPx, left, right, cell, tall: cell, top: isNamed ? 50 : 4 };
}

export function matrix() {
  const { nodes, load } = view.data;
  const count = nodes.length;
  const grid = nodes.map((_, index) => view.data[`row:${index}`]);
  const size = sizes(nodes);
  const { isFew, isNamed, letterPx, left, right, cell, tall, top } = size;
  const ill = nodes.map((_, column) => grid.filter((row) => isTrouble(row[column])).length);
  const isIll = (index) => ill[index] > 0 && ill[index] >= (count - 1) / 3;
  const [row, column] = cursor?.every((at) => at < count) ? cursor : [];
  const isShown = row !== undefined;
  const middle = (index) => top + (index + 0.5) * tall;
  const mark = (index) => (isIll(index) ? ' bad' : '');
  const rowName = ([name, id], index) => html`<a tabindex="-1"
    href="${to({ machine: 'node:cluster', node: id })}"><text x="${left - 8}"
    class="row${mark(index)}${row === index ? ' here' : ''}${isFew ? ' big' : ''}"
    y="${middle(index) + 3.5}">${fitted(name, left - 8, letterPx)}</text></a>`;
  const x = (index) => left + (index + 0.5) * cell;
  // Of ill neighbours only some have room for a name. Their rows are marked, too.
  const slanted = isShown ? [column] : [];
  for (const index of nodes.keys()) {
    const isApart = slanted.every((other) => Math.abs(index - other) * cell >= SLANT_PX.apart);
    if (isIll(index) && isApart) slanted.push(index);
  }
  const columnName = ([name], index) => {
    if (isFew) {
      return html`<text class="column${mark(index)}" x="${x(index)}"
        y="${top - 9}">${fitted(name, cell - 4, letterPx)}</text>`;
    }
    if (!slanted.includes(index)) return '';
    return html`<text class="slant${mark(index)}"
      transform="translate(${x(index) + 3} ${top - 5}) rotate(-36)">${fitted(name, SLANT_PX.length, letterPx)}</text>`;
  };
  return html`<figure class="mesh">
    <figcaption>${caption(grid, row, column)}</figcaption>
    <svg id="mesh" tabindex="0" role="application" width="${left + count * cell + right}"
      height="${top + count * tall + 2}" data-geometry="${[left, top, cell, tall, count].join()}"
      aria-label="Who sees whom: ${count} nodes. Arrow keys move, Enter opens a connection.">
      ${
        isShown &&
        html`<rect class="cross" x="0" y="${top + row * tall}" width="${left + count * cell}"
        height="${tall}"/><rect class="cross" x="${left + column * cell}" y="${top}" width="${cell}"
        height="${count * tall}"/>`
      }
      ${isFew ? words(grid, size) : signs(grid, size)}
      ${isNamed && [nodes.map(rowName), nodes.map(columnName)]}
      ${right > 0 && load.some(Boolean) && loads(nodes, load, left + count * cell + 12, right - 12, top, middle)}
    </svg>
  </figure>`;
}

function caption(grid, row, column) {
  const { nodes } = view.data;
  if (row === undefined || row === column) {
    const hint = ' A marked column: that node is unhealthy. A marked row: it is cut off.';
    return html`Each row is what one node sees of the others.${nodes.length > 2 && hint}`;
  }
  const [[from], [seen]] = [nodes[row], nodes[column]];
  return html`<b>${from}</b> sees <b>${seen}</b>: ${SEES[grid[row][column]]}`;
}

/** A few nodes: each cell says what it means, and for how long. */
function words(grid, { left, top, cell, tall }) {
  const { load, since, up } = view.data;
  const cells = grid.flatMap((row, from) => [...row].map((letter, seen) => [letter, from, seen]));
  return cells.map(([letter, from, seen]) => {
    const [x, y] = [left + (seen + 0.5) * cell, top + (from + 0.5) * tall];
    const kind = letter === '-' ? 'self' : isTrouble(letter) ? 'bad' : 'fine';
    const at = letter === '-' ? up[from] : since?.[from][seen];
    const amount = load[from] === 1 ? '1 instance' : `${number(load[from] ?? 0)} instances`;
    const instances = load[from] === null ? 'no answer' : amount;
    const second = at && `${letter === '-' ? 'up ' : ''}for ${ago(at)}`;
    return html`<g data-key="${from} ${seen}" class="wide ${kind}">
      <rect x="${x - cell / 2 + 2}" y="${y - tall / 2 + 2}" width="${cell - 4}" height="${tall - 4}" rx="7"/>
      <text x="${x}" y="${y - 2}">${letter === '-' ? instances : SEES[letter].split(',')[0]}</text>
      <text class="second" x="${x}" y="${y + 14}">${second}</text></g>`;
  });
}

/** Many nodes: a faint dot for each sound connection, a sign for the others. */
function signs(grid, { left, top, cell }) {
  const { nodes } = view.data;
  const groupOf = ([name]) => name.replace(/-?\d+$/, '');
  const end = [left + grid.length * cell, top + grid.length * cell];
  const borders = nodes.map((node, at) =>
    at > 0 && groupOf(node) !== groupOf(nodes[at - 1])
      ? `M0,${top + at * cell}H${end[0]}M${left + at * cell},${top}V${end[1]}`
      : '',
  );
  let calm = '';
  const loud = [];
  for (const [from, row] of grid.entries()) {
    for (const [seen, letter] of [...row].entries()) {
      const [x, y] = [left + (seen + 0.5) * cell, top + (from + 0.5) * cell];
      if (letter === '.') calm += `M${x - 1},${y}h2`;
      else if (letter !== '-' && letter !== '?') {
        const place = `translate(${x - cell * 0.42} ${y - cell * 0.42}) scale(${(cell * 0.84) / 16})`;
        loud.push(html`<use data-key="${from} ${seen} ${letter}" class="${letter}"
          href="#sign-${letter === 's' ? 'silent' : 'lost'}" transform="${place}"/>`);
      }
    }
  }
  return html`<path class="diagonal" d="M${left},${top}L${end.join()}${borders}"/>
    <path class="calm" d="${calm}"/><g>${loud}</g>`;
}

function loads(nodes, load, x, room, top, middle) {
  const most = Math.max(1, ...load);
  return html`<text class="column small" x="${x}" y="${top - 6}">instances</text>
    ${load.map(
      (count, index) =>
        count > 0 &&
        html`<rect class="load" x="${x}" y="${middle(index) - 2.5}" width="${(room * count) / most}"
          height="5"><title>${nodes[index][0]}: ${number(count)} instances</title></rect>`,
    )}`;
}

/** Returns whether the cursor has moved. */
export function moveCursor(next) {
  if (String(next) === String(cursor)) return false;
  cursor = next;
  return true;
}

const ARROWS = { ArrowUp: [-1, 0], ArrowDown: [1, 0], ArrowLeft: [0, -1], ArrowRight: [0, 1] };

export function cellBeside(key) {
  const step = ARROWS[key];
  const { length } = view.data.nodes;
  return step && (cursor ?? [0, 0]).map((at, axis) => (at + step[axis] + length) % length);
}

export function cellAt({ target, clientX, clientY }) {
  const svg = target.closest?.('#mesh');
  if (!svg) return null;
  const { left, top } = svg.getBoundingClientRect();
  const [x, y, cell, tall, count] = svg.dataset.geometry.split(',').map(Number);
  const found = [(clientY - top - y) / tall, (clientX - left - x) / cell].map(Math.floor);
  return found.every((at) => at >= 0 && at < count) ? found : null;
}

/** A connection, or a node itself. */
export function placeOfCursor() {
  if (!cursor) return null;
  const [[, node], [, key]] = cursor.map((at) => view.data.nodes[at]);
  return node === key ? { machine: 'node:cluster', node } : { machine: 'node:peer', key, node };
}
