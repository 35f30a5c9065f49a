/** The colours follow the system's setting, until the user chooses. */

/**
 * The key in `localStorage`. It has a prefix, because the console shares its origin, and so its
 * storage, with the application.
 */
const STORED = 'chartmesh-theme';
const { dataset } = document.documentElement;

export function restoreTheme(): void {
  try {
    dataset.theme = localStorage.getItem(STORED) ?? '';
  } catch {
    // The browser blocks storage, so the system's setting applies.
  }
}

export function toggleTheme(): void {
  const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  dataset.theme = (dataset.theme || system) === 'dark' ? 'light' : 'dark';
  localStorage.setItem(STORED, dataset.theme);
}
