import { NodeId } from '../../src/membership/node-id.ts';

export const NODES = Array.from({ length: 100 }, (_, index) =>
  NodeId.parse(`n${index}@10.0.0.1:${4_369 + index}`),
);
