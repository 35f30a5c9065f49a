// Changes the network modules of Node.js, so that they reach loopback and nothing else. The modules
// are passed in, so the tests of these rules use mocks and cannot send anything.
const { BlockList, isIP } = require('node:net');
const { promisify } = require('node:util');

/** A dial of a wildcard address reaches loopback. */
const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8);
LOOPBACK.addAddress('0.0.0.0');
LOOPBACK.addAddress('::1', 'ipv6');
LOOPBACK.addAddress('::', 'ipv6');

const QUERY = /^(?:resolve|reverse)/;
const STARTERS = ['spawn', 'spawnSync', 'exec', 'execSync', 'execFile', 'execFileSync', 'fork'];

// Taken at the start, so that the fake timers of a test do not hold a refusal back.
const nextTick = process.nextTick.bind(process);

/** Node.js treats a missing host as localhost. */
function isLoopback(host) {
  if (!host || host === 'localhost') return true;
  const family = isIP(host);
  return family !== 0 && LOOPBACK.check(host, `ipv${family}`);
}

/**
 * Each refused call fails as on a machine without a network. It is first reported to `tell`,
 * because the caller may swallow the error.
 */
function keepToLoopback({ net, dns, dgram, os }, tell) {
  const refuse = (what, code) => {
    tell(what);
    return Object.assign(new Error(`${what} was refused: only loopback is allowed`), { code });
  };
  guardDials(net, refuse);
  guardLookups(dns, refuse);
  guardDatagrams(dgram, refuse);
  hideNetwork(dgram, os);
}

function guardDials(net, refuse) {
  wrap(net.Socket.prototype, 'connect', (connect, given) => {
    // `net.connect` hands its arguments on as one list.
    const args = Array.isArray(given[0]) ? given[0] : given;
    const options = dialOptions(args);
    if (options.path || (isLoopback(options.host) && !options.lookup)) return connect(...given);
    const refusal = (host) => refuse(`a dial of ${host} port ${options.port}`, 'ENETUNREACH');
    const listeners = args.filter((each) => typeof each === 'function');
    if (options.lookup && !isIP(options.host)) {
      return connect({ ...options, lookup: checked(options.lookup, refusal) }, ...listeners);
    }
    if (isLoopback(options.host)) return connect(...given);
    // A lookup that fails leaves the socket in the state of any other failed dial.
    const error = refusal(options.host);
    const lookup = (_host, _options, done) => nextTick(done, error);
    return connect({ ...options, host: 'localhost', lookup }, ...listeners);
  });
}

function dialOptions([first, second]) {
  if (typeof first === 'object' && first !== null) return first;
  if (typeof first === 'string' && !(Number(first) >= 0)) return { path: first };
  return { port: first, host: typeof second === 'string' ? second : undefined };
}

/** A caller's own lookup may know any name, but its answer must be loopback. */
function checked(lookup, refusal) {
  return (host, options, done) =>
    lookup(host, options, (error, found, family) => {
      if (error) return done(error);
      const addresses = Array.isArray(found) ? found.map(({ address }) => address) : [found];
      const outside = addresses.find((address) => !isLoopback(address));
      return outside === undefined ? done(null, found, family) : done(refusal(outside));
    });
}

function guardLookups(dns, refuse) {
  const styles = [
    [dns, (error, args) => nextTick(args.at(-1), error)],
    [dns.promises, (error) => Promise.reject(error)],
  ];
  for (const [api, fail] of styles) {
    const guard = (owner, name, isAllowed) =>
      wrap(owner, name, (ask, args, self) =>
        isAllowed(args[0], self)
          ? ask(...args)
          : fail(refuse(`a lookup of ${args[0]}`, 'ENOTFOUND'), args),
      );
    // `lookup` of an IP address returns that address, and queries no server.
    guard(api, 'lookup', (host) => isLoopback(host) || isIP(host) !== 0);
    guard(api, 'lookupService', (address) => address === '127.0.0.1');
    for (const name of Object.keys(api).filter((each) => QUERY.test(each))) {
      guard(api, name, () => api.getServers().every(isOwnServer));
      guard(api.Resolver.prototype, name, (_, resolver) =>
        resolver.getServers().every(isOwnServer),
      );
    }
  }
}

/**
 * Whether a name server belongs to a test. `getServers` shows a port only if it is not 53. A server
 * on port 53 of loopback belongs to the machine, and forwards queries.
 */
function isOwnServer(server) {
  return /^(?:127\.[\d.]+|\[::1\]):\d+$/.test(server);
}

function guardDatagrams(dgram, refuse) {
  wrap(dgram.Socket.prototype, 'send', (send, args, socket) => {
    const host = args.slice(1).findLast((each) => typeof each === 'string' && !/^\d+$/.test(each));
    if (isLoopback(host)) return send(...args);
    failLater(socket, args, refuse(`a datagram to ${host}`, 'ENETUNREACH'));
  });
}

/**
 * A node with the default `host` looks for the machine's address in the routes and interfaces, and
 * other nodes dial it there. It finds none here and takes 127.0.0.1, so the programs of the docs
 * run as written. To connect a UDP socket only asks for a route, so that is no offence.
 */
function hideNetwork(dgram, os) {
  wrap(dgram.Socket.prototype, 'connect', (connect, args, socket) => {
    const [, host] = args;
    if (typeof host !== 'string' || !isIP(host) || isLoopback(host)) return connect(...args);
    const error = Object.assign(new Error(`no route to ${host}`), { code: 'ENETUNREACH' });
    failLater(socket, args, error);
  });
  wrap(os, 'networkInterfaces', (list) =>
    Object.fromEntries(
      Object.entries(list())
        .map(([name, all]) => [name, all.filter(({ address }) => isLoopback(address))])
        .filter(([, left]) => left.length > 0),
    ),
  );
}

function failLater(socket, args, error) {
  const done = args.at(-1);
  nextTick(() => (typeof done === 'function' ? done(error) : socket.emit('error', error)));
}

/** A child that is given an environment of its own gets the result of `complete` for it. */
function passOnToChildren(childProcess, complete) {
  const start = (original, args) =>
    original(...args.map((each) => (each?.env ? { ...each, env: complete(each.env) } : each)));
  for (const name of STARTERS) {
    wrap(childProcess, name, start);
    if (childProcess[name][promisify.custom]) wrap(childProcess[name], promisify.custom, start);
  }
}

/** The new function keeps the symbols of the old one, which tell `promisify` what to do. */
function wrap(owner, name, around) {
  const original = owner[name];
  function guarded(...args) {
    return around(original.bind(this), args, this);
  }
  for (const symbol of Object.getOwnPropertySymbols(original)) guarded[symbol] = original[symbol];
  owner[name] = guarded;
}

module.exports = { keepToLoopback, passOnToChildren };
