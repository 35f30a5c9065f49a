// Finds the functions whose optimized code V8 discards again and again. Each compilation costs CPU
// time on another thread, which neither a profile nor a count of calls shows.

/** A function whose optimized code becomes stable is deoptimized only a few times. */
const MAX_DEOPTS = 20;
const BAILOUT =
  /\[bailout \(kind: [^,]+, reason: (.*?)\): begin\. deoptimizing \S+ <JSFunction (.*?) ?\(sfi = (\w+)\)/g;

/** The flags with which a process writes its trace to `file`. */
export function deoptFlags(file) {
  return ['--trace-deopt', '--redirect-code-traces', `--redirect-code-traces-to=${file}`];
}

/** The functions that a trace names too often, the most frequent first, with the last reason. */
export function deoptsIn(trace) {
  const found = new Map();
  for (const [, reason, name, address] of trace.matchAll(BAILOUT)) {
    // An address may change in a garbage collection, so it identifies only anonymous functions.
    const id = name || address;
    const deopts = (found.get(id)?.deopts ?? 0) + 1;
    found.set(id, { function: name || '(anonymous)', deopts, reason });
  }
  return [...found.values()]
    .filter(({ deopts }) => deopts > MAX_DEOPTS)
    .sort((a, b) => b.deopts - a.deopts);
}

export function showDeopts(deopts) {
  console.log(`Functions that V8 has deoptimized over ${MAX_DEOPTS} times: ${deopts.length}`);
  if (deopts.length > 0) console.table(deopts);
}
