// A parent that waits gets the output of its child once. A child gets `cancel` once if its parent
// stops waiting, and otherwise never.

/** `parent` and `child` are the last snapshots, and are undefined for a missing entity. */
export function judgeChild({ name, parent, child }, calls, findAt) {
  const log = (parent?.context.log ?? []).filter((entry) => entry.child === name);
  const find = (kind, rule) => findAt(kind, rule, JSON.stringify({ log, child: child?.context }));
  const own = (how) => calls.filter((call) => call.how === how && call.child === name);
  const mayBeForgotten = own('forgetChild').some(({ effect }) => effect !== 'no');
  const ends = log.filter(({ isSent }) => !isSent);
  const [end] = ends;
  const isWaiting = parent?.questions?.some(({ id }) => id === name) ?? false;
  const resolution = own('resolve').find(({ id }) => id === end?.output);

  if (ends.length > 1) find('doubling', 'a parent got two results of one child');
  if (resolution?.effect === 'no') find('doubling', 'a refused resolution ended a child');
  if (parent && own('resolve').some((call) => call.effect === 'yes' && call !== resolution)) {
    find('loss', 'a resolution did not reach the parent');
  }
  if (end?.error && !(end.error === 'forgotten' && mayBeForgotten)) {
    find('wrong', 'a child failed without a cause');
  }
  if (isWaiting && child?.status !== 'active') find('loss', 'a parent waits for an ended child');
  if (child === undefined) {
    const isBorn = parent || calls.some(({ how, effect }) => how === 'create' && effect === 'yes');
    if (isBorn && !mayBeForgotten) find('loss', 'a child was never created');
    return;
  }

  const { cancels, workMs, output } = child.context;
  const hasOutput = end !== undefined && resolution === undefined;
  if (hasOutput && (end.output !== output || child.status !== 'done')) {
    find('wrong', 'a parent got another result than its child has stored');
  }
  const isOwed = log.some(({ isSent }) => isSent) || !(isWaiting || hasOutput);
  if (cancels > 1) find('doubling', 'a child was cancelled twice');
  if (cancels > 0 && !isOwed) find('wrong', 'a child was cancelled while its parent waited');
  if (cancels === 0 && isOwed && workMs === null) find('loss', 'a child was not cancelled');
}
