/** Removes what differs between hosts and runs from the output of a program. */

/**
 * Replaces the host of a node id with HOST, and its port with P1, P2 and so on. A wildcard address
 * stays, so that the test fails: no other node could dial it.
 */
export function normaliser(ports: readonly number[]): (line: string) => string {
  return (line) =>
    line.replace(/@(?!0\.0\.0\.0|\[::\])[^\s@*]+:(\d+)/, (_, port) => {
      return `@HOST:P${ports.indexOf(Number(port)) + 1}`;
    });
}

export function withoutColours(line: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the escape character is the point
  return line.replaceAll(/\x1b\[\d+m/g, '');
}
