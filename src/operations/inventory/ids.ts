/** Parses the ids of actors and nodes as users write them, in commands and in the console. */

/** `order/16`, or `order/16@web`: each node numbers its own actors. */
const NUMBERED = /^(.+)\/(\d+)(?:@(.+))?$/;

export interface Numbered {
  readonly kind: string;
  readonly number: string;
  /** The node after the `@`, as the user has written it. */
  readonly at: string | undefined;
}

/**
 * Parses the id of a spawned actor. A match is not conclusive, because the id of an entity can have
 * the same form.
 */
export function readNumbered(text: string): Numbered | null {
  const [, kind, number = '', at] = NUMBERED.exec(text) ?? [];
  return kind === undefined ? null : { kind, number, at };
}

/** Whether `text` names the node `id`: by its whole id, or by its name or address alone. */
export function isCalled(id: string, text: string): boolean {
  return id === text || id.split('@').includes(text);
}
