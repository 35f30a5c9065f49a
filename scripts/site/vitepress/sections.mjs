// The home page is plain Markdown, so that it is tested and read like any other page. This plugin of
// markdown-it gives it the elements that its styles need.

/** Puts each heading with what follows it into a `section`, or an `article` at the third level. */
export function sections(markdown) {
  markdown.core.ruler.push('sections', (state) => {
    if (state.env.relativePath !== 'index.md' || state.inlineMode) return;
    const tokens = [];
    const open = [];
    const closeTo = (depth) => {
      while (open.length > depth) tokens.push(new state.Token('section_close', open.pop(), -1));
    };
    for (const token of state.tokens) {
      if (token.type === 'heading_open') {
        const tag = token.tag === 'h3' ? 'article' : 'section';
        closeTo(tag === 'article' ? 1 : 0);
        open.push(tag);
        tokens.push(new state.Token('section_open', tag, 1));
      }
      tokens.push(token);
    }
    closeTo(0);
    state.tokens = tokens;
  });
}
