import { LocalNode } from '../../../support/local-node.ts';

export async function pair(config = {}) {
  const far = await LocalNode.start({ nodeName: 'far', ...config });
  const near = await LocalNode.start({ nodeName: 'near', seeds: [far.id], ...config });
  return { near, far };
}
