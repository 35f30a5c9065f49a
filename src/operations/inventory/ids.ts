/** How people write the ids of actors and nodes, in commands and on the page. */

/** `order/16`, or `order/16@web`: each node numbers its own actors. */
const NUMBERED = /^(.+)\/(\d+)(?:@(.+))?$/;

export interface Numbered {
  readonly kind: string;
  readonly number: string;
  /** As the user has written it. */
  readonly at: string | undefined;
}

/** The text may be the id of an entity, too. */
export function readNumbered(text: string): Numbered | null {
  const [, kind, number = '', at] = NUMBERED.exec(text) ?? [];
  return kind === undefined ? null : { kind, number, at };
}

/** By its id, or by its name or address alone. */
export function isCalled(id: string, text: string): boolean {
  return id === text || id.split('@').includes(text);
}
