import { Cluster } from 'chartmesh';
import { entities } from 'chartmesh/durable';
import type { thumbnailKind, videoKind } from './jobs.ts';
import { store } from './node.ts';

const thumbnails = entities<typeof thumbnailKind>(Cluster, { name: 'thumbnails' }, { store });
const videos = entities<typeof videoKind>(Cluster, { name: 'videos' }, { store });
const later = { wait: false, ifExists: 'replaceFinished' } as const;

export async function importAlbum(album: string): Promise<void> {
  const files = Array.from({ length: 200 }, (_, index) => `${album}-${index}.jpg`);
  await Promise.all(files.map((file) => thumbnails.create(file, { album, file }, later)));
  await videos.create(`${album}.mp4`, { scenes: 10 }, later);
}

export const backlog = (): Promise<number> => thumbnails.count({ status: 'queued' });
