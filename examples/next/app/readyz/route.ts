import { Cluster } from 'chartmesh';

export async function GET(): Promise<Response> {
  const readiness = await Cluster.ready();
  return Response.json(readiness, { status: readiness.isReady ? 200 : 503 });
}
