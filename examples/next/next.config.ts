import type { NextConfig } from 'next';

export default {
  // Without this, Next.js bundles one copy of chartmesh for the node and another for the routes.
  serverExternalPackages: ['chartmesh'],
} satisfies NextConfig;
