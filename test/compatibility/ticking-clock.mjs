// Makes `Date.now` wait for the next millisecond, as if the machine were slow. It must be
// preloaded, because chartmesh captures that function at import.
const { now } = Date;

Date.now = () => {
  const calledAt = now();
  while (now() === calledAt);
  return now();
};
