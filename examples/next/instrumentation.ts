/** Next.js calls this when a server starts, and not during a build. */
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME !== 'nodejs') return;
  const { startNode } = await import('./lib/orders');
  await startNode();
}
