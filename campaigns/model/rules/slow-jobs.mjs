// A slow job ends with the whole output of its latest call, and only faults add calls.

export function judgeSlowJob({ key, output }, [{ input, isCalm }], slowCalls, findAt) {
  const attempts = slowCalls.filter((call) => call.key === key).map(({ attempt }) => attempt);
  const find = (kind, rule) => findAt(kind, rule, JSON.stringify({ input, output, attempts }));
  if (output === undefined) return find('stalling', 'a slow job never ended');
  if (output.isPartial) find('loss', 'a call that saw its abort has ended its step');
  if (output.attempt !== Math.max(...attempts))
    find('wrong', 'a step took the output of a call that was not its latest');
  if (isCalm && attempts.length > input.calls)
    find('doubling', 'a slow job was repeated after its success');
}
