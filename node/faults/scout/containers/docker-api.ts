// A client of the Docker Engine API on a Unix socket, which Podman also serves. Paths carry no version, because the
// fields that are used here are the same in all. Failures are thrown with the runtime's own message.

import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { tryOr } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/sanitize-text.ts';

export interface ContainerSummary {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly Labels: Readonly<Record<string, string>> | null;
  readonly State: string;
}

export interface ContainerDetails {
  readonly State: { readonly Status: string; readonly ExitCode?: number; readonly StartedAt: string };
  readonly Config: { readonly StopSignal?: string | number };
  readonly HostConfig: { readonly AutoRemove?: boolean; readonly NetworkMode?: string; readonly RestartPolicy?: { readonly Name: string } };
}

const REQUEST_MS_MAX = 20_000;
const MESSAGE_LENGTH_MAX = 200;
const CONNECT_HINTS: Readonly<Record<string, string>> = {
  EACCES: 'start the scout as a user that may open it',
  ABORT_ERR: `it did not respond within ${REQUEST_MS_MAX / 1000} s`,
};

/** The request was rejected or never sent, so it had no effect. */
export class RuntimeRefusal extends Error {}

export const isUp = (status: string): boolean => status === 'running' || status === 'paused';

/** Returns null if the object does not exist. */
async function call(socketPath: string, method: 'GET' | 'POST', path: string): Promise<string | null> {
  const { request } = process.getBuiltinModule('node:http');
  const options = { socketPath, method, path, agent: false, signal: AbortSignal.timeout(REQUEST_MS_MAX) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => request(options, resolve).on('error', reject).end()).catch(
    ({ code = '' }: NodeJS.ErrnoException) => {
      const hint = CONNECT_HINTS[code] ?? 'start Docker or podman system service, or set containerSocket in scout.yaml';
      const Failure = ['ENOENT', 'ECONNREFUSED', 'EACCES'].includes(code) ? RuntimeRefusal : Error;
      throw new Failure(`the container runtime at ${socketPath} cannot be reached (${code}): ${hint}`);
    },
  );
  const body = await text(response);
  const { statusCode = 0 } = response;
  if (statusCode === 404) return null;
  if (statusCode < 400) return body;
  const message = parseJson<{ message?: string }>(body)?.message ?? body;
  throw new RuntimeRefusal(`the container runtime returned ${statusCode}: ${sanitizeLine(message).slice(0, MESSAGE_LENGTH_MAX)}`);
}

const parseJson = <Value>(body: string | null): Value | null => tryOr(null, () => JSON.parse(body ?? ''));

/** Returns the containers that are running or paused. Podman lists paused ones only with `all`. */
export async function listContainers(socket: string): Promise<ContainerSummary[]> {
  const all = parseJson<ContainerSummary[]>(await call(socket, 'GET', '/containers/json?all=true'));
  if (!Array.isArray(all))
    throw new Error(`${socket} does not serve the Docker API: set containerSocket to the socket of Docker or Podman`);
  return all.filter(({ State }) => isUp(State));
}

/** Returns null if the container has been removed. */
export async function inspectContainer(socket: string, id: string): Promise<ContainerDetails | null> {
  const body = await call(socket, 'GET', `/containers/${id}/json`);
  return body === null ? null : JSON.parse(body);
}

export async function commandContainer(socket: string, id: string, command: string): Promise<void> {
  if ((await call(socket, 'POST', `/containers/${id}/${command}`)) === null) throw new RuntimeRefusal('the container has been removed');
}
