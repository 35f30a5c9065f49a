import { toNode } from 'chartmesh/web';
import compression from 'compression';
import express from 'express';
import { api, port } from './api.mjs';

const app = express();
app.use(compression(), express.json());
app.use('/api', toNode(api));
app.listen(port, '127.0.0.1');
