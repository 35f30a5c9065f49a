// Metrics of a node for Prometheus: who asks, how long answers take, which nodes are there.
import { metrics } from '@opentelemetry/api';
import { PrometheusExporter } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { Cluster } from 'chartmesh';
import { telemetry } from 'chartmesh/telemetry';
import { freePort } from '../support/free-port.ts';

// A service uses a fixed port, 9464 by default, and an address that Prometheus reaches.
const port = await freePort();
const exporter = new PrometheusExporter({ host: '127.0.0.1', port, withoutScopeInfo: true });
metrics.setGlobalMeterProvider(new MeterProvider({ readers: [exporter] }));
telemetry(Cluster);

await Cluster.start({ nodeName: 'shop', host: '127.0.0.1', port: await freePort() });

// ---- What follows does some work, and reads the metrics as Prometheus does.
Cluster.actors.behaviors.register('echo', (message: string) => message);
const echo = await Cluster.actors.spawn<(message: string) => string>('echo');
for (const word of ['one', 'two', 'three']) await echo.ask(word);

const response = await fetch(`http://127.0.0.1:${port}/metrics`);
for (const line of (await response.text()).split('\n')) {
  if (/^chartmesh_(ask_duration_count|node_count)/.test(line)) console.log(line);
}
await Cluster.stop();
await exporter.shutdown();
