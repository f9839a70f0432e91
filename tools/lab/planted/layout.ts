// The names, ports and sizes that the parts of the planted-causes lab share. The ports are fixed, because each host has
// its own network namespace.

export const APPS = ['app1', 'app2', 'app3'] as const;
export type AppName = (typeof APPS)[number];
/** The host `data` runs PostgreSQL, Redis and RabbitMQ. */
export type HostName = AppName | 'data';

/** Each request is served at the path of its name. */
export const REQUESTS = ['login', 'list', 'search', 'join'] as const;
export type RequestName = (typeof REQUESTS)[number];

export const APP_PORT = 8080;
export const EXPORTER_PORT = 9187;
export const BALANCER_ADDRESS = '127.0.0.1:8000';
/** A search without its index reads this many rows. With more, it would saturate the data host and slow all requests. */
export const MEETING_COUNT = 60_000;
export const CREATE_TITLE_INDEX = 'create index meetings_title on meetings (lower(title))';

/** The metrics of the database's exporter, with the SQL that reads each from pg_stat_database. */
export const DATABASE_METRICS = {
  postgres_commits_total: 'xact_commit',
  postgres_blocks_hit_total: 'blks_hit',
  postgres_rows_fetched_total: 'tup_fetched',
  postgres_connections: 'numbackends',
  postgres_locks_waiting: '(select count(*) from pg_locks where not granted)',
} as const;

/** What an app does wrong on each request. */
export interface AppBugs {
  /** Restricts the bugs to one request. */
  readonly only?: RequestName;
  readonly leakBytes?: number;
  /** Takes a database connection from the pool and never returns it. */
  readonly leaksConnection?: boolean;
  /** Opens a file and never closes it. */
  readonly leaksFile?: boolean;
  /** Opens a file, and closes it after this time. */
  readonly holdsFileMs?: number;
  /** Keeps a database connection for this time. */
  readonly holdsConnectionMs?: number;
  /** Locks the same row for about this time. */
  readonly locksRowMs?: number;
  /** The time to rebuild a page that is not in Redis. */
  readonly rebuildMs?: number;
  /** The next request stops the whole app for this time, as a full garbage collection does. */
  readonly pausesOnceMs?: number;
  readonly delayMs?: number;
  /** The fraction of requests that fail with status 500. */
  readonly failureRatio?: number;
}
