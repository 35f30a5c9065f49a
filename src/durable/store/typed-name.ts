/** Removes the whitespace and the quotes around a store's name, which Docker's env files keep. */
export function unwrapped(typed: string): string {
  return typed.trim().replace(/^(["'])(.*)\1$/, '$2');
}
