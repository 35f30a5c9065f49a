/** Mermaid draws the diagrams of the pages, as it does on GitHub. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { everyBlockOf } from '../readme/blocks.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { ROOT } from './packed.ts';

const VERSION = '13.0.0';
const BUNDLE = 'package/dist/mermaid.min.js';

/** Kept between runs. The bundle needs none of the many dependencies of its package. */
function mermaidBundle(): string {
  const cwd = join(ROOT, `.tmp/mermaid-${VERSION}`);
  if (!existsSync(join(cwd, BUNDLE))) {
    mkdirSync(cwd, { recursive: true });
    execFileSync('npm', ['pack', '--silent', `mermaid@${VERSION}`], { cwd });
    execFileSync('tar', ['-xzf', `mermaid-${VERSION}.tgz`, BUNDLE], { cwd });
  }
  return join(cwd, BUNDLE);
}

describeBrowser('Mermaid', () => {
  test('draws each diagram of the pages', async () => {
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ offline: true });
    await page.addScriptTag({ path: mermaidBundle() });
    const draw = (code: string) =>
      page.evaluate(`mermaid.render('drawn', ${JSON.stringify(code)}).then(({ svg }) => svg)`);
    const diagrams = [
      ...everyBlockOf('ARCHITECTURE.md', 'mermaid'),
      ...everyBlockOf('docs/state-charts.md', 'mermaid'),
    ];
    for (const code of diagrams) expect(await draw(code)).toMatch(/^<svg /);
    await expect(draw('sequenceDiagram\n  A->>B: one; two')).rejects.toThrow('Expected an arrow');
  });
});
