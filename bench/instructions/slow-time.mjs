// Slows the clocks and timers of this process down about as much as callgrind slows its code.
// Otherwise heartbeats and time slices would end far more often for each unit of work than they do
// in production. chartmesh captures these functions at its import, so import this module first.
const FACTOR = 50;

const { setTimeout } = globalThis;
const monotonicMs = performance.now.bind(performance);
const utilization = performance.eventLoopUtilization.bind(performance);
const originMs = Date.now() - monotonicMs() / FACTOR;

performance.now = () => monotonicMs() / FACTOR;
performance.eventLoopUtilization = () => ({ active: utilization().active / FACTOR });
Date.now = () => Math.floor(originMs + monotonicMs() / FACTOR);
globalThis.setTimeout = (fire, delayMs = 0, ...args) =>
  setTimeout(fire, Math.min(delayMs * FACTOR, 2 ** 31 - 1), ...args);
