/**
 * Finds where a machine keeps each `replyTo`. If a request times out without a reply, its error
 * names that place.
 */
import type { AnyActorRef } from 'xstate';
import { join, stepTo } from '../../codec/payload-fault.ts';
import { isPlain } from '../../fields.ts';
import { EntityReplyTo } from './logic/entity-reply-to.ts';

/**
 * Maximum number of values to search. The search runs after each write that leaves a request
 * pending, so it must stay short.
 */
const MAX_VALUES = 2_000;

/**
 * Returns, by request id, the path at which the machine keeps that request's `replyTo`, such as
 * `context.asker` or `children.work.input.replyTo`.
 */
export function replyToPaths(root: AnyActorRef): ReadonlyMap<string, string> {
  const paths = new Map<string, string>();
  const found: (readonly [path: string, value: unknown])[] = [];
  const addActor = (path: string, actor: AnyActorRef | undefined) => {
    const { context, input, children = {} } = actor?.getSnapshot() ?? {};
    found.push([join(path, '.context'), context], [join(path, '.input'), input]);
    for (const [id, child] of Object.entries<AnyActorRef | undefined>(children)) {
      if (found.length < MAX_VALUES) addActor(join(path, `.children${stepTo(id)}`), child);
    }
  };
  addActor('', root);
  // Breadth-first search: the loop also visits the entries that it appends.
  for (const [path, value] of found) {
    if (value instanceof EntityReplyTo) paths.set(value.request.id, path);
    else if (Array.isArray(value)) {
      // Search backwards, since new requests are usually at the end.
      for (let at = value.length - 1; at >= 0 && found.length < MAX_VALUES; at -= 1) {
        found.push([`${path}[${at}]`, value[at]]);
      }
    } else if (isPlain(value) && found.length < MAX_VALUES) {
      for (const key in value) {
        if (typeof value[key] === 'object') found.push([join(path, stepTo(key)), value[key]]);
        if (found.length >= MAX_VALUES) break;
      }
    }
  }
  return paths;
}
