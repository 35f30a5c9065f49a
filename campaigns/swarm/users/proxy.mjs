// The load balancer between pages and the handlers of the workers.

const LOST_SHARE = 0.3;
const decoder = new TextDecoder();

/**
 * A `fetch` that picks any ready worker. With `losesAnswers`, some clicks are processed, but their
 * responses are lost.
 */
export function proxyFetch(world, random, losesAnswers) {
  let hasLostLast = false;
  return async (url, init) => {
    const nodes = world.readyWorkers;
    const node = nodes[Math.floor(random.float() * nodes.length)];
    if (!node) throw new TypeError('fetch failed');
    const connection = new AbortController();
    const response = await new Promise((resolve, reject) => {
      const close = () => {
        connection.abort();
        reject(new TypeError('fetch failed'));
      };
      node.onExit.add(close);
      init.signal.addEventListener('abort', close);
      node.handler(new Request(url, init)).then(resolve, reject);
    });
    if (losesAnswers && url.endsWith('/ask')) {
      hasLostLast = !hasLostLast && random.float() < LOST_SHARE;
      world.count('pages: clicks retried after a lost answer', Number(hasLostLast));
      if (hasLostLast) throw new TypeError('fetch failed');
    }
    const tap = new TransformStream({
      transform(chunk, controller) {
        world.count(
          'pages: views sent as changes',
          decoder.decode(chunk).split('"patch":').length - 1,
        );
        controller.enqueue(chunk);
      },
    });
    return new Response(response.body?.pipeThrough(tap, { signal: connection.signal }), response);
  };
}
