import type { Campaign } from './planted-bugs/search.mjs';

export const firstFailure: Campaign['play'];
