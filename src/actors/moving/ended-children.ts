/**
 * When a machine moves to another node, it may still hold references to children that have ended.
 * This file encodes their last snapshots, and restores them as stand-ins: objects that look like
 * the ended actors.
 */
import * as v from 'valibot';
import type { AnyActorRef, AnyStateMachine, StateValue } from 'xstate';
import { type ActorId, isActorId, parentOf } from '../../xstate/actors.ts';
import { endedMachineFields, resolvedAt, standIn } from '../../xstate/children.ts';
import { sourceName } from './child-sources.ts';
import type { ReferenceWriter } from './own-actors.ts';
import type { StateCodec } from './state-codec.ts';

const BYTES = v.array(v.nullable(v.instance(Uint8Array)));
const ENDED = v.object({
  id: v.custom<ActorId>(isActorId),
  /** The `src` of each actor from the root down to this one. */
  sources: v.array(v.string()),
  snapshot: v.looseObject({
    status: v.string(),
    value: v.optional(v.custom<StateValue>(() => true)),
    tags: v.optional(v.set(v.string())),
  }),
});

type Ended = v.InferOutput<typeof ENDED>;

const sourcesOfStandIns = new WeakMap<AnyActorRef, string[]>();

function sourcesOf(actor: AnyActorRef): string[] {
  const parent = parentOf(actor);
  if (!parent) return sourcesOfStandIns.get(actor) ?? [];
  return [...sourcesOf(parent), sourceName(actor) ?? ''];
}

function describe(actor: AnyActorRef): Ended {
  const { status, value, tags, context, output, error } = actor.getSnapshot();
  const snapshot = { status, value, tags, context, output, error };
  return { id: actor.id, sources: sourcesOf(actor), snapshot };
}

/**
 * Encodes each child separately, so that if one cannot be encoded, only the references to that
 * child are lost. The result is one byte array, and so counts as a single value of the state.
 */
export function writeEnded(
  references: ReferenceWriter,
  codec: StateCodec,
  maxBytes: number,
  omitted: (id: ActorId, cause: unknown) => void,
): Uint8Array {
  const all: (Uint8Array | null)[] = [];
  let bytesLeft = maxBytes;
  // The loop also visits the ended children to which these snapshots refer.
  for (const actor of references.ended.keys()) {
    try {
      const bytes = codec.write(references.write(describe(actor)), bytesLeft);
      bytesLeft -= bytes.length;
      all.push(bytes);
    } catch (error) {
      omitted(actor.id, error);
      all.push(null);
    }
  }
  return codec.write(all);
}

/**
 * Decodes the result of `writeEnded` into stand-in actors. A marker that replaced a reference
 * contains the index of its stand-in in this array. The snapshots of the stand-ins may still
 * contain such markers.
 */
export function readEnded(
  bytes: Uint8Array | undefined,
  codec: StateCodec,
  root: AnyStateMachine,
): (AnyActorRef | undefined)[] {
  return ((bytes && codec.read(BYTES, bytes)) ?? []).map((each) => {
    const ended = each && codec.read(ENDED, each);
    return ended ? standInOf(ended, root) : undefined;
  });
}

/** Represents a child that will never start. */
export function asStopped(child: AnyActorRef, root: AnyStateMachine): AnyActorRef {
  const ended = describe(child);
  if (ended.snapshot.status === 'active') ended.snapshot.status = 'stopped';
  return standInOf(ended, root);
}

function standInOf({ id, sources, snapshot }: Ended, root: AnyStateMachine): AnyActorRef {
  const fields = endedMachineFields(snapshot, (_, value) =>
    resolvedAt(root, sources, value, actor),
  );
  const actor: AnyActorRef = standIn(id, { ...snapshot, ...fields });
  sourcesOfStandIns.set(actor, sources);
  return actor;
}
