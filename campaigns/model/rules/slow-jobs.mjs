// A slow job ends with the whole output of its latest call, and only faults and moves add calls.

export function judgeSlowJob({ key, output }, [{ input, isCalm }], slowCalls, findAt) {
  const calls = slowCalls.filter((call) => call.key === key);
  const attempts = calls.map(({ attempt }) => attempt);
  const find = (kind, rule) => findAt(kind, rule, JSON.stringify({ input, output, calls }));
  if (output === undefined) return find('stalling', 'a slow job never ended');
  if (output.isPartial) find('loss', 'a call that saw its abort has ended its step');
  if (output.attempt !== Math.max(...attempts))
    find('wrong', 'a step took the output of a call that was not its latest');
  const onLastOwner = calls.filter(({ node }) => node === calls.at(-1).node);
  if (isCalm && onLastOwner.length > input.calls)
    find('doubling', 'a slow job was repeated after its success');
}
