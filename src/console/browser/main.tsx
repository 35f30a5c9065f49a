/** The entry of the console in the browser. */
import { options, render } from 'preact';
import { escapeDirectionMarks } from '../../support/shell.ts';
import { App } from './app.tsx';
import { restoreTheme } from './theme.ts';

function escaped(children: unknown): unknown {
  if (Array.isArray(children)) return children.map(escaped);
  return typeof children === 'string' ? escapeDirectionMarks(children) : children;
}

// Any text may come from untrusted users, so this hook escapes the direction marks in all rendered
// text.
options.vnode = ({ props }) => {
  if (typeof props === 'object' && 'children' in props)
    Object.assign(props, { children: escaped(props.children) });
};

restoreTheme();
render(<App />, document.body);
