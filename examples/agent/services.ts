/** All that the steps reach outside the process. Tests replace the fields of `services`. */
import pg from 'pg';
import { demo, mockModel } from './mock-model.ts';
import { callModel } from './model.ts';
import { tools } from './tools.ts';
import { postgresTranscript } from './transcript.ts';

/** It connects at its first query, so importing the kind starts nothing. */
export const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
pool.on('error', (error) => console.error(error));

export const services = {
  model: mockModel(demo),
  callModel,
  tools,
  transcript: postgresTranscript(pool),
};
