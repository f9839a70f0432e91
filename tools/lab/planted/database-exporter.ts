// Exposes PostgreSQL's statistics as Prometheus metrics, on the data host of the planted-causes lab.

import { createServer } from 'node:http';
import pg from 'pg';
import { out } from '../../../node/adapters/terminal.ts';
import { DATABASE_METRICS, EXPORTER_PORT } from './layout.ts';

const COLUMNS = Object.entries(DATABASE_METRICS).map(([metric, expression]) => `${expression} as ${metric}`);
const QUERY = `select ${COLUMNS.join()} from pg_stat_database where datname = 'postgres'`;

const client = new pg.Client({ host: '127.0.0.1', user: 'nobody', database: 'postgres' });
await client.connect();

const lineOf = ([metric, value]: [string, unknown]): string =>
  `# TYPE ${metric} ${metric.endsWith('_total') ? 'counter' : 'gauge'}\n${metric} ${value}\n`;

createServer(async (_, response) => {
  const { rows } = await client.query(QUERY);
  response.end(Object.entries(rows[0]).map(lineOf).join(''));
}).listen(EXPORTER_PORT, '127.0.0.1', () => out('the exporter is ready'));
