/** Headless Chromium, for tests of web pages. */
import { executablePath } from '../../harness/chromium.ts';
import { describeUnless } from './describe-unless.ts';

export { openBrowser } from '../../harness/chromium.ts';

// The project has no types of the DOM, and those of React declare its elements without members.
declare global {
  interface Element {
    getAttribute(name: string): string | null;
  }
}

/** Skips the tests with a reason when there is no browser. In CI, the tests fail instead. */
export function describeBrowser(name: string, tests: () => void): void {
  const problem = executablePath === undefined ? 'chromium is not installed' : null;
  describeUnless(problem, name, tests);
}
