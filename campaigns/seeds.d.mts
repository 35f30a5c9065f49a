type Range = readonly [first: number, last: number];
type Campaign = 'simulation' | 'model' | 'swarm' | 'topics' | 'moves' | 'deploys' | 'queues';

export const FIXED_SEEDS: Readonly<Record<Campaign, number>>;
export function rangesOf(campaign: Campaign, chosen?: Range): Range[];
export function playedRows(
  ranges: readonly Range[],
  played: readonly number[],
): { what: string; goal: string; measured: string; ok: boolean }[];
