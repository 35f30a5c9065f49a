import { Cluster } from 'chartmesh';
import { entities } from 'chartmesh/durable';
import { cleanupKind, thumbnailKind, videoKind } from './jobs.ts';
import './node.ts';

const kinds = [thumbnailKind, videoKind, cleanupKind];
await Promise.all(kinds.map((kind) => entities(Cluster, kind).started));
console.log('ready');
