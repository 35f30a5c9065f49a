/** Shows a JSON value as a tree, with the names of all fields. */
import { useState } from 'preact/hooks';
import { dateIn, sizeText } from './words.ts';

const HIDDEN = '[hidden]';
/** A value with up to this many parts is expanded completely. */
const SMALL = 40;
const PREVIEW_FIELDS = 6;
const PREVIEW_ITEMS = 3;

const isBranch = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && Object.keys(value).length > 0;

const sizeOf = (value: unknown): number =>
  isBranch(value) ? Object.values(value).reduce<number>((sum, part) => sum + sizeOf(part), 1) : 1;

export function Tree({ value }: { value: unknown }) {
  return (
    <div class="tree">
      {isBranch(value) ? (
        <Fields value={value} isSmall={sizeOf(value) <= SMALL} />
      ) : (
        <Leaf value={value} />
      )}
    </div>
  );
}

function Fields({ value, isSmall }: { value: object; isSmall: boolean }) {
  return (
    <ul>
      {Object.entries(value).map(([name, part]) => (
        <li key={name}>
          {isBranch(part) ? (
            <Branch name={name} value={part} isSmall={isSmall} isItem={Array.isArray(value)} />
          ) : (
            <div class="field">
              <span class="name">{name}</span>
              <Leaf value={part} />
              <DateHint name={name} value={part} />
            </div>
          )}
        </li>
      ))}
    </ul>
  );
}

function DateHint({ name, value }: { name: string; value: unknown }) {
  const date = dateIn(name, value);
  return date === undefined ? null : <time class="size">{date}</time>;
}

interface BranchProps {
  name: string;
  value: object;
  isSmall: boolean;
  isItem: boolean;
}

function Branch({ name, value, isSmall, isItem }: BranchProps) {
  const parts = Object.values(value);
  // The preview of a flat item of an array already shows all of it, in one line.
  const fitsPreview = isItem && parts.length <= PREVIEW_FIELDS && !parts.some(isBranch);
  const [isOpen, setOpen] = useState(isSmall && !fitsPreview);
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary class="field">
        <span class="name">{name}</span>
        {isOpen ? <span class="size">{sizeText(value)}</span> : <Preview value={value} />}
      </summary>
      {isOpen && <Fields value={value} isSmall={isSmall || sizeOf(value) <= SMALL} />}
    </details>
  );
}

/** The first fields of a value, in one line. */
export function Preview({ value }: { value: unknown }) {
  if (!isBranch(value)) return <Leaf value={value} />;
  if (Array.isArray(value)) return <Summary value={value} />;
  // Plain values say more than the sizes of nested ones, so they come first.
  const fields = Object.entries(value).sort(
    ([, a], [, b]) => Number(isBranch(a)) - Number(isBranch(b)),
  );
  return (
    <span class="preview">
      {fields.slice(0, PREVIEW_FIELDS).map(([name, part]) => (
        <span key={name}>
          <span class="name">{name}</span>{' '}
          {isBranch(part) ? <Summary value={part} /> : <Leaf value={part} />}{' '}
        </span>
      ))}
      {fields.length > PREVIEW_FIELDS && <span class="size">…</span>}
    </span>
  );
}

/** The items of a short list of plain values, or else the size. */
function Summary({ value }: { value: object }) {
  const isShort = Array.isArray(value) && value.length <= PREVIEW_ITEMS && !value.some(isBranch);
  if (!isShort) return <span class="size">{sizeText(value)}</span>;
  const items = Object.entries(value);
  return (
    <span>
      {items.flatMap(([at, item]) => [at !== '0' && ', ', <Leaf key={at} value={item} />])}
    </span>
  );
}

function Leaf({ value }: { value: unknown }) {
  if (value === HIDDEN) return <span class="value redacted">hidden</span>;
  if (typeof value === 'string') return <bdi class="value string">{value}</bdi>;
  const isEmpty = value === undefined || typeof value === 'object';
  return <span class={isEmpty ? 'value size' : 'value'}>{JSON.stringify(value) ?? 'none'}</span>;
}
