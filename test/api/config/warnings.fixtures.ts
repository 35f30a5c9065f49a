import type { ClusterEvent } from '../../../src/inspect/events.ts';
import { localNode } from '../local-nodes.ts';

export async function warningsOf(config: object): Promise<{ warned: string[]; events: string[] }> {
  const warned: string[] = [];
  const events: string[] = [];
  const cluster = localNode({ warn: (_, code) => warned.push(code) });
  cluster.events$.subscribe((event: ClusterEvent) => {
    if (event.type === 'warning') events.push(event.code);
  });
  await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, ...config });
  await cluster.stop();
  return { warned, events };
}
