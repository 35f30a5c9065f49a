// The agents of Serf, one per process, with a key and the default timing for a LAN.
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { run, spawn } from '../../harness/child-process.mjs';
import { hostOf, KEY, nameOf, nowMs, PORT, seedsOf } from './layout.mjs';

export async function serf() {
  const { status } = await run('serf', ['version']);
  if (status !== 0) throw new Error("install Debian's package serf, or pass --serf ''");
  const agents = new Map();
  const downs = [];
  const end = async (index, signal) => {
    const { child } = agents.get(index);
    agents.delete(index);
    if (child.kill(signal)) await once(child, 'exit');
  };
  return {
    pids: () => [...agents.values()].map(({ child }) => child.pid),
    start: async (index) => agents.set(index, await startAgent(index, downs)),
    stop: (index) => end(index, 'SIGINT'),
    startAlone: async (index) => (await startAgent(index, [])).child,
    status: () => ({
      nodes: [...agents.values()].map(({ names }) => ({ members: names.size })),
      downs: downs.splice(0),
    }),
    end: () => Promise.all([...agents.keys()].map((index) => end(index, 'SIGKILL'))),
  };
}

/** Reads the agent's members from its log, because polling its RPC port would add to its cost. */
function startAgent(index, downs) {
  const args = [
    'agent',
    `-node=${nameOf(index)}`,
    `-bind=${hostOf(index)}:${PORT}`,
    `-rpc-addr=${hostOf(index)}:${PORT + 1}`,
    `-encrypt=${KEY}`,
    ...seedsOf(index).map((seed) => `-join=${seed}`),
  ];
  const child = spawn('serf', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const names = new Set();
  return new Promise((resolve, reject) => {
    child.on('exit', () => reject(new Error(`the agent ${nameOf(index)} has ended`)));
    createInterface({ input: child.stdout }).on('line', (line) => {
      const [, event, name] = /serf: EventMember(Join|Failed|Leave): (\S+)/.exec(line) ?? [];
      if (event === 'Join') {
        names.add(name);
        resolve({ child, names });
      } else if (names.delete(name)) downs.push({ name, at: nowMs() });
    });
  });
}
