// Server-streaming gRPC calls over one HTTP/2 connection, with Protocol Buffers.
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';
import loader from '@grpc/proto-loader';
import { chunks, tokens } from './methods.mjs';

const proto = fileURLToPath(new URL('streams.proto', import.meta.url));
const { Streams } = grpc.loadPackageDefinition(loader.loadSync(proto, { defaults: true })).bench;

/** The default window of HTTP/2 is smaller than one message of a download. */
const OPTIONS = { 'grpc-node.flow_control_window': 4_194_304 };

async function write(call, items) {
  for await (const item of items) {
    if (!call.write(item)) await once(call, 'drain');
  }
  call.end();
}

export function serve({ tls }) {
  const server = new grpc.Server(OPTIONS);
  server.addService(Streams.service, {
    tokens: (call) => write(call, tokens(call.request)),
    download: (call) =>
      write(
        call,
        chunks(call.request, (data) => ({ data })),
      ),
  });
  const credentials = tls
    ? grpc.ServerCredentials.createSsl(null, [
        { private_key: Buffer.from(tls.key), cert_chain: Buffer.from(tls.cert) },
      ])
    : grpc.ServerCredentials.createInsecure();
  return promisify(server.bindAsync.bind(server))('127.0.0.1:0', credentials);
}

export function connect(port, { tls }) {
  const credentials = tls
    ? grpc.credentials.createSsl(Buffer.from(tls.ca))
    : grpc.credentials.createInsecure();
  // TLS allows no IP address as the name of a server, so this is the name in the certificate.
  const name = tls ? { 'grpc.ssl_target_name_override': 'node' } : {};
  const options = { ...OPTIONS, ...name, 'grpc.enable_http_proxy': 0 };
  const client = new Streams(`ipv4:127.0.0.1:${port}`, credentials, options);
  return {
    read(method, pace, take) {
      const call = client[method](pace).on('data', (item) => take(item.data ?? item));
      return once(call, 'end');
    },
  };
}
