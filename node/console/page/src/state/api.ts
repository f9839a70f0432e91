// The page's API client, and the only file that may call fetch. A non-2xx response throws an ApiError with the server's
// message and hint.

import { orNull } from '../../../../base/results.ts';
import type { Summary } from '../../../../results/schemas/summary-types.ts';
import type { StoredExamples } from '../../../../stats/examples/example-file.ts';
import type {
  ActionResponse,
  AddedFilesView,
  CloudRow,
  CommandRequest,
  FaultTypeRow,
  FileRequest,
  NewScenarioRequest,
  NodeLogTail,
  OkResponse,
  PlanRequest,
  PlanView,
  RerunView,
  RunRow,
  RunTimeline,
  ScenarioRow,
  SessionView,
  ShareRequest,
  ShareView,
  StartRequest,
  WatchRequest,
} from '../../../protocol.ts';
import type { CompletionSchema } from './completions.ts';

export class ApiError extends Error {
  readonly status: number;
  readonly hint: string;
  readonly code: string;
  /** Dotted path of the invalid field, or empty. */
  readonly key: string;
  constructor(status: number, message: string, hint: string, code = '', key = '') {
    super(message);
    this.status = status;
    this.hint = hint;
    this.code = code;
    this.key = key;
  }
}

/** `body` is that of an error response. */
export function apiErrorOf(status: number, body: string): ApiError {
  const fields: Readonly<Record<string, unknown>> = orNull(() => JSON.parse(body)) ?? {};
  const textOf = (name: string): string => (typeof fields[name] === 'string' ? fields[name] : '');
  const message = textOf('message') || `the console responded with status ${status}`;
  return new ApiError(status, message, textOf('hint'), textOf('code'), textOf('key'));
}

async function send(method: 'GET' | 'POST' | 'PUT', path: string, body?: unknown): Promise<Response> {
  const headers: Record<string, string> = body === undefined ? {} : { 'content-type': 'application/json' };
  const content = body === undefined ? null : JSON.stringify(body);
  const response = await fetch(`/api/v1/${path}`, { method, headers, body: content, credentials: 'same-origin' }).catch(() => {
    throw new ApiError(0, 'the console does not respond', 'is `quilt-swarm console` still running?');
  });
  if (response.ok) return response;
  throw apiErrorOf(response.status, await response.text().catch(() => ''));
}

const json = async <T>(response: Promise<Response>): Promise<T> => (await (await response).json()) as T;

/** A scenario as stored in its file. */
export interface VersionedScenario {
  readonly text: string;
  /** The ETag of the text. The console refuses to overwrite or start a file with a different version. */
  readonly version: string | null;
}
const versionOf = (response: Response): string | null => response.headers.get('etag');

export const api = {
  session: () => json<SessionView>(send('GET', 'session')),
  log: (node: string) => json<NodeLogTail>(send('GET', `nodes/${encodeURIComponent(node)}/log`)),
  schema: () => json<CompletionSchema>(send('GET', 'schema')),
  faultTypes: () => json<FaultTypeRow[]>(send('GET', 'fault-types')),
  scenarios: () => json<ScenarioRow[]>(send('GET', 'scenarios')),
  createScenario: (request: NewScenarioRequest) => json<AddedFilesView>(send('POST', 'scenarios', request)),
  importFile: (request: FileRequest) => json<AddedFilesView>(send('POST', 'files', request)),
  scenario: async (path: string): Promise<VersionedScenario> => {
    const response = await send('GET', `scenario?path=${encodeURIComponent(path)}`);
    return { text: await response.text(), version: versionOf(response) };
  },
  /** `version` is the version to overwrite; null overwrites any version. */
  save: async (path: string, text: string, version: string | null): Promise<VersionedScenario> => {
    const response = await send('PUT', 'scenario', { path, text, ...(version === null ? {} : { version }) });
    return { text, version: versionOf(response) };
  },
  plan: (query: PlanRequest) => json<PlanView>(send('POST', 'plan', query)),
  runs: () => json<RunRow[]>(send('GET', 'runs')),
  summary: (id: string) => json<Summary>(send('GET', `runs/${encodeURIComponent(id)}/summary`)),
  /** Null means the watched run. */
  reportHtml: async (id: string | null) =>
    (await send('GET', id === null ? 'report.html' : `runs/${encodeURIComponent(id)}/report.html`)).blob(),
  examples: (id: string | null) => json<StoredExamples>(send('GET', id === null ? 'examples' : `runs/${encodeURIComponent(id)}/examples`)),
  runTimeline: (id: string) => json<RunTimeline>(send('GET', `runs/${encodeURIComponent(id)}/timeline`)),
  start: (request: StartRequest) => json<ActionResponse>(send('POST', 'runs', request)),
  clouds: () => json<CloudRow[]>(send('GET', 'clouds')),
  rerunView: (id: string) => json<RerunView>(send('GET', `runs/${encodeURIComponent(id)}/again`)),
  rerun: (id: string, agreedUsd: number | null) =>
    json<ActionResponse>(send('POST', `runs/${encodeURIComponent(id)}/again`, agreedUsd === null ? {} : { agreedUsd })),
  share: (request: ShareRequest) => json<ShareView>(send('POST', 'share', request)),
  watch: (run: WatchRequest['run']) => json<OkResponse>(send('POST', 'watch', { run })),
  order: (request: CommandRequest) => json<ActionResponse>(send('POST', 'orders', request)),
  logout: () => send('POST', 'logout', {}),
};

/** The addresses of the HTML reports that the page shows in a frame. */
export const pageUrls = {
  comparison: (first: string, second: string) =>
    `/api/v1/runs/${encodeURIComponent(first)}/comparison/${encodeURIComponent(second)}/report.html`,
  capacity: (id: string) => `/api/v1/runs/${encodeURIComponent(id)}/size.html`,
  trend: (scenario: string) => `/api/v1/trend.html?scenario=${encodeURIComponent(scenario)}`,
};
