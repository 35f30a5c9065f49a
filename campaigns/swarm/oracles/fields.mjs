// The new release never sees a job without the field that it has added, nor with a guessed value.

/** `stamp` is 'new' in a job that the new release has created, and 'old' in all others. */
export function judgeField(world, kind, context, where) {
  if (!kind.options.newField) return;
  world.count(`new fields: seen as ${context.stamp}`);
  if (context.stamp !== (context.release === 2 ? 'new' : 'old'))
    world.find('a job lacks its new field', `${kind.name} ${where}: ${JSON.stringify(context)}`);
}
