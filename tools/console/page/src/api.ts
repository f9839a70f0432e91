// The page's API client, and the only file that may call fetch. A non-2xx response throws an ApiError with the server's
// message and hint.

import type { Summary } from '../../../../node/report/summary-types.ts';
import type {
  AddedView,
  AgainView,
  CloudRow,
  Done,
  FaultTypeRow,
  FileRequest,
  IsDone,
  LogTail,
  MachinesRequest,
  NewRequest,
  OrderRequest,
  PlanView,
  RunBySecond,
  RunRow,
  ScenarioRow,
  SessionView,
  ShareView,
  StartRequest,
  TotalRequest,
  WatchRequest,
} from '../../protocol.ts';
import type { Schema } from './schema-words.ts';

export class ApiProblem extends Error {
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

async function ask(method: 'GET' | 'POST' | 'PUT', path: string, body?: unknown): Promise<Response> {
  const headers: Record<string, string> = body === undefined ? {} : { 'content-type': 'application/json' };
  const content = body === undefined ? null : JSON.stringify(body);
  const answer = await fetch(`/api/v1/${path}`, { method, headers, body: content, credentials: 'same-origin' }).catch(() => {
    throw new ApiProblem(0, 'the console does not respond', 'is `quilt-swarm console` still running?');
  });
  if (answer.ok) return answer;
  const told = (await answer.json().catch(() => ({}))) as Readonly<Record<string, unknown>>;
  const textOf = (name: string): string => (typeof told[name] === 'string' ? told[name] : '');
  const message = textOf('message') || `the console responded with status ${answer.status}`;
  throw new ApiProblem(answer.status, message, textOf('hint'), textOf('code'), textOf('key'));
}

const json = async <T>(answer: Promise<Response>): Promise<T> => (await (await answer).json()) as T;

export interface PlanQuestion {
  readonly path: string;
  readonly text: string;
  readonly variables: Readonly<Record<string, string>>;
  readonly nodes: number;
  /** Omitted for a local run. */
  readonly machines?: MachinesRequest;
  /** Omitted to keep the load of the scenario. */
  readonly total?: TotalRequest;
}

/** A scenario as stored in its file. */
export interface ReadScenario {
  readonly text: string;
  /** The ETag of the text. The console refuses to overwrite or start a file with a different version. */
  readonly version: string | null;
}
const versionOf = (answer: Response): string | null => answer.headers.get('etag');

export const api = {
  session: () => json<SessionView>(ask('GET', 'session')),
  log: (node: string) => json<LogTail>(ask('GET', `nodes/${encodeURIComponent(node)}/log`)),
  schema: () => json<Schema>(ask('GET', 'schema')),
  faultTypes: () => json<FaultTypeRow[]>(ask('GET', 'fault-types')),
  scenarios: () => json<ScenarioRow[]>(ask('GET', 'scenarios')),
  make: (request: NewRequest) => json<AddedView>(ask('POST', 'scenarios', request)),
  take: (request: FileRequest) => json<AddedView>(ask('POST', 'files', request)),
  scenario: async (path: string): Promise<ReadScenario> => {
    const answer = await ask('GET', `scenario?path=${encodeURIComponent(path)}`);
    return { text: await answer.text(), version: versionOf(answer) };
  },
  /** `version` is the version to overwrite; null overwrites any version. */
  save: async (path: string, text: string, version: string | null): Promise<ReadScenario> => {
    const answer = await ask('PUT', 'scenario', { path, text, ...(version === null ? {} : { version }) });
    return { text, version: versionOf(answer) };
  },
  plan: (question: PlanQuestion) => json<PlanView>(ask('POST', 'plan', question)),
  runs: () => json<RunRow[]>(ask('GET', 'runs')),
  summary: (id: string) => json<Summary>(ask('GET', `runs/${encodeURIComponent(id)}/summary`)),
  /** Null means the watched run. */
  reportHtml: async (id: string | null) =>
    (await ask('GET', id === null ? 'report.html' : `runs/${encodeURIComponent(id)}/report.html`)).blob(),
  runTimeline: (id: string) => json<RunBySecond>(ask('GET', `runs/${encodeURIComponent(id)}/timeline`)),
  start: (request: StartRequest) => json<Done>(ask('POST', 'runs', request)),
  clouds: () => json<CloudRow[]>(ask('GET', 'clouds')),
  again: (id: string) => json<AgainView>(ask('GET', `runs/${encodeURIComponent(id)}/again`)),
  startAgain: (id: string, agreedUsd: number | null) =>
    json<Done>(ask('POST', `runs/${encodeURIComponent(id)}/again`, agreedUsd === null ? {} : { agreedUsd })),
  share: () => json<ShareView>(ask('POST', 'share', {})),
  watch: (run: WatchRequest['run']) => json<IsDone>(ask('POST', 'watch', { run })),
  order: (request: OrderRequest) => json<Done>(ask('POST', 'orders', request)),
  logout: () => ask('POST', 'logout', {}),
};
