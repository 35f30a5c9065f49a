/** Mermaid draws the diagrams of the pages, as it does on GitHub. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { everyBlockOf } from '../../harness/manual/blocks.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { unpacked } from './packed.ts';

describeBrowser('Mermaid', () => {
  test('draws each diagram of the pages', async () => {
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ offline: true });
    await page.addScriptTag({ path: join(unpacked('mermaid', '13.0.0'), 'dist/mermaid.min.js') });
    const draw = (code: string) =>
      page.evaluate(`mermaid.render('drawn', ${JSON.stringify(code)}).then(({ svg }) => svg)`);
    const diagrams = [
      ...everyBlockOf('README.md', 'mermaid'),
      ...everyBlockOf('docs/start/concepts.md', 'mermaid'),
      ...everyBlockOf('ARCHITECTURE.md', 'mermaid'),
      ...everyBlockOf('docs/internals/state-charts.md', 'mermaid'),
    ];
    for (const code of diagrams) expect(await draw(code)).toMatch(/^<svg /);
    await expect(draw('sequenceDiagram\n  A->>B: one; two')).rejects.toThrow('Expected an arrow');
  });
});
