export const KINDS = ['orders', 'bills'];
export const KEYS = Array.from({ length: 20 }, (_, index) => `k${index}`);
export const PATIENCE = { timeoutMs: 30_000 };
