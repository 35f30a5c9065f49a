import { expect, test } from 'vitest';
// @ts-expect-error: a browser module, without types.
import { html } from '../../../../src/cli/page/browser/markup.js';

test('user input is escaped, in elements and in attributes', () => {
  const evil = '"><img src=x onerror=alert(1)>';
  expect(`${html`<a title="${evil}">${evil}</a>`}`).toBe(
    '<a title="&quot;&gt;&lt;img src=x onerror=alert(1)&gt;">' +
      '&quot;&gt;&lt;img src=x onerror=alert(1)&gt;</a>',
  );
  expect(`${html`<p>${['<b>', html`<i>${'&'}</i>`]}</p>`}`).toBe('<p>&lt;b&gt;<i>&amp;</i></p>');
});

test('a bidirectional control character is shown as its code point', () => {
  expect(`${html`<p>${'a\u202eb\u2067'}</p>`}`).toBe('<p>a\\u202eb\\u2067</p>');
});

test('absent values render as nothing, and zero is kept', () => {
  expect(`${html`<p>${null}${undefined}${false}${0}</p>`}`).toBe('<p>0</p>');
});
