// A `create` with `ifExists: 'replaceFinished'` starts one run at most, and never ends another.

export function judgeRuns({ calls, runs, endedRuns }, find) {
  for (const { id, key, effect, isLast } of calls.filter(({ part }) => part === 'replacements')) {
    const times = new Set(runs.filter((run) => run.id === id).map((run) => run.key)).size;
    if (times > 1) find('doubling', 'one creation replaced twice', key, id);
    if (times > 0 && effect === 'no') find('doubling', 'a refused creation ran', key, id);
    if (times > 0 && !endedRuns.has(id)) find('loss', 'a run was replaced before its end', key, id);
    if (times === 0 && isLast) find('loss', 'a finished entity was not replaced', key, id);
  }
}
