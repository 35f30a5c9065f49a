export function keysIn(stdout: string): readonly string[] {
  return [...stdout.matchAll(/^\w+\/(\w+)/gm)].map(([, key]) => key ?? '').sort();
}
