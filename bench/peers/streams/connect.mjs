// The Connect protocol with binary Protocol Buffers, over HTTP/2 or HTTP/1.1.
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import { createClient } from '@connectrpc/connect';
import { connectNodeAdapter, createConnectTransport } from '@connectrpc/connect-node';
import { chunks, tokens } from './methods.mjs';
import { Streams } from './streams-pb.js';

const SERVERS = {
  1.1: { plain: http.createServer, secure: https.createServer },
  2: { plain: http2.createServer, secure: http2.createSecureServer },
};

export async function serve({ tls, httpVersion }) {
  const methods = { tokens, download: (pace) => chunks(pace, (data) => ({ data })) };
  const handler = connectNodeAdapter({ routes: (router) => router.service(Streams, methods) });
  const { plain, secure } = SERVERS[httpVersion];
  const server = tls ? secure({ key: tls.key, cert: tls.cert }, handler) : plain(handler);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server.address().port;
}

export function connect(port, { tls, httpVersion }) {
  const transport = createConnectTransport({
    baseUrl: `${tls ? 'https' : 'http'}://127.0.0.1:${port}`,
    httpVersion,
    nodeOptions: tls ? { ca: tls.ca } : {},
    // By default, Connect would spend most of a download's time on gzip, which the others do not use.
    acceptCompression: [],
  });
  const client = createClient(Streams, transport);
  return {
    async read(method, pace, take) {
      for await (const item of client[method](pace)) take(item.data ?? item);
    },
  };
}
