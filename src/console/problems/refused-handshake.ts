/** A refused handshake, as parsed from its log message. */
export interface RefusedHandshake {
  /** The remote address or host, by which the repeated attempts of one program are grouped. */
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
  // Remove the port, because each incoming connection has a different source port.
  const host = address.replace(/:\d+$/, '');
  return { place: host, title: `A program at ${host} was refused`, why };
}
