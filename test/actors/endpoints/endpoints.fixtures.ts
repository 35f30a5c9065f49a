import type { EndpointHandler, LocalEndpoint } from '../../../src/actors/endpoints/endpoints.ts';
import type { ActorEnd } from '../actor-pair.ts';

/** Records every call. */
export class Log implements EndpointHandler {
  readonly kind: string;
  readonly told: string[] = [];
  endpoint: LocalEndpoint | null = null;

  constructor(kind = 'log') {
    this.kind = kind;
  }

  open({ actors }: ActorEnd): this {
    const { endpoints, loopback } = actors.running();
    this.endpoint = endpoints.open(this, loopback);
    return this;
  }

  post(text: string): void {
    this.endpoint?.announce(Buffer.from(text));
  }

  received(message: unknown): void {
    this.told.push(`got ${message}`);
  }

  announced({ association, notice }: Parameters<EndpointHandler['announced']>[0]): void {
    const text = Buffer.from(notice).toString();
    this.told.push(`${nameOf(association.nodeId)} ${text.length > 20 ? text.length : text}`);
  }

  withdrawn({ association }: Parameters<EndpointHandler['withdrawn']>[0]): void {
    this.told.push(`${nameOf(association.nodeId)} gone`);
  }

  nodeLost({ nodeId }: Parameters<EndpointHandler['nodeLost']>[0]): void {
    this.told.push(`${nameOf(nodeId)} lost`);
  }

  stopped(): void {
    this.told.push('over');
  }
}

function nameOf(nodeId: string): string {
  return nodeId.slice(0, nodeId.indexOf('@'));
}
