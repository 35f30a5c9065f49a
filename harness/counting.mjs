// Wraps a network, to count from outside the node how many accepted connections are in their
// handshake at the same time.

export function counting(network) {
  const pending = new Set();
  const counted = {
    maxPending: 0,
    /** The connection from this address now has a session. */
    settled: (address) => pending.delete(address),
    network: {
      dial: (to, done) => network.dial(to, done),
      listen: (at, handlers) =>
        network.listen(at, {
          ...handlers,
          link: (link) => {
            watch(link);
            handlers.link(link);
          },
        }),
    },
  };

  function watch(link) {
    const address = `${link.remote.host}:${link.remote.port}`;
    pending.add(address);
    const { open, destroy } = link;
    // A connection that the node refuses immediately is destroyed without being opened.
    link.destroy = () => {
      pending.delete(address);
      destroy.call(link);
    };
    link.open = (handlers) => {
      counted.maxPending = Math.max(counted.maxPending, pending.size);
      open.call(link, {
        data: (chunk) => handlers.data(chunk),
        drain: () => handlers.drain(),
        closed: (error) => {
          pending.delete(address);
          handlers.closed(error);
        },
      });
    };
  }
  return counted;
}
