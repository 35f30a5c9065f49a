/** Read from the text of the log. */
export interface RefusedHandshake {
  /** The same for each try of the same program. */
  readonly place: string;
  readonly title: string;
  readonly why: string;
}

/** `reporter`: the name of the node that reports it. */
export function refusedHandshakeIn(text: string, reporter: string): RefusedHandshake | undefined {
  const parts = /^(\w+) handshake .*? at (\S+) refused \((\w+)\)(?:: )?(.*)$/s.exec(text);
  if (!parts) return undefined;
  const [, direction, address = '', reason = '', detail = ''] = parts;
  const why = (detail || reason).replaceAll('`', '');
  if (direction === 'outbound') {
    return { place: address, title: `${reporter} was refused at ${address}`, why };
  }
  // A program that knocks has another port each time.
  const host = address.replace(/:\d+$/, '');
  return { place: host, title: `A program at ${host} was refused`, why };
}
