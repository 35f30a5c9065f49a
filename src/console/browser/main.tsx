/** The entry of the console in the browser. */
import { options, render } from 'preact';
import { App } from './app.tsx';
import { escapeDirectionMarks } from './parts/words.ts';
import { restoreTheme } from './theme.ts';

function escaped(children: unknown): unknown {
  if (Array.isArray(children)) return children.map(escaped);
  return typeof children === 'string' ? escapeDirectionMarks(children) : children;
}

// Any text may come from the users of a service, so all of it is escaped in one place.
options.vnode = ({ props }) => {
  if (typeof props === 'object' && 'children' in props)
    Object.assign(props, { children: escaped(props.children) });
};

restoreTheme();
render(<App />, document.body);
