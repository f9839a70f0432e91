// A small client of the Kubernetes API: JSON requests and port forwarding. The official library reads the kubeconfig and
// authenticates (certificates, tokens, exec plugins, OIDC). It is large, so this module is loaded only by dynamic import.

import { type SpawnOptions, spawn } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import { delimiter, dirname, join, resolve as resolvePath } from 'node:path';
import { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { isatty } from 'node:tty';
import { KubeConfig } from '@kubernetes/client-node/dist/config.js';
import { type ClientOptions, WebSocket } from 'ws';
import { parse } from 'yaml';
import type { KubernetesClient, KubernetesResponse } from '../api/kubernetes.ts';
import type { ProxyAgents } from '../api/outbound.ts';
import { fail, ok, type Result } from '../base/errors.ts';
import { inheritedVariables } from '../base/programs/program.ts';
import { orNull } from '../base/results.ts';

export interface KubernetesClientInit {
  readonly environment: (name: string) => string | undefined;
  /** Default: the current context, or this pod's service account if there is no kubeconfig. */
  readonly context?: string | undefined;
  /** Used unless the cluster has a `proxy-url`. */
  readonly agents?: ProxyAgents | undefined;
}

const REQUEST_MS_MAX = 30_000;

const isEmptyFile = (path: string): boolean => statSync(path).size === 0 && !statSync(path).isFIFO();

interface KubeconfigUsers {
  readonly users?: readonly { readonly name?: string; readonly user?: { readonly tokenFile?: string } }[];
}

/** The library ignores `tokenFile`. As in kubectl, the file outranks `token`, and is read again because it may be rotated. */
function applyTokenFiles(config: KubeConfig, yaml: string, folder: string): void {
  const { users } = (parse(yaml, { logLevel: 'silent' }) ?? {}) as KubeconfigUsers;
  for (const user of config.users) {
    const tokenFile = users?.find(({ name }) => name === user.name)?.user?.tokenFile;
    if (!tokenFile) continue;
    const path = resolvePath(folder, tokenFile);
    if (user.token && !existsSync(path)) continue;
    Object.defineProperty(user, 'token', { get: () => readFileSync(path, 'utf8').trim() });
  }
}

/** Merges the files as kubectl does: missing or empty files and incomplete entries are skipped, and the first definition of a name wins. */
function loadKubeconfig(paths: readonly string[]): KubeConfig {
  const merged = new KubeConfig();
  for (const path of paths.filter((each) => existsSync(each) && !isEmptyFile(each))) {
    const file = new KubeConfig();
    const yaml = readFileSync(path, 'utf8');
    file.loadFromString(yaml, { onInvalidEntry: 'filter' });
    file.makePathsAbsolute(dirname(path));
    applyTokenFiles(file, yaml, dirname(path));
    merged.clusters.push(...file.clusters);
    merged.users.push(...file.users);
    merged.contexts.push(...file.contexts);
    merged.currentContext ||= file.currentContext;
  }
  return merged;
}

/** Reads KUBECONFIG or ~/.kube/config, and contacts nothing. Fails with QUILT_K8S_CONFIG. */
export function openKubernetesClient({ environment, context, agents }: KubernetesClientInit): Result<KubernetesClient> {
  const home = environment('HOME');
  const paths = (environment('KUBECONFIG') || (home ? join(home, '.kube', 'config') : '')).split(delimiter).filter(Boolean);
  const source = paths.join(', ') || 'the kubeconfig';
  const invalid = (message: string, hint: string) => fail({ code: 'QUILT_K8S_CONFIG', message, hint });
  let config: KubeConfig;
  try {
    config = loadKubeconfig(paths);
  } catch (error) {
    // A YAML error quotes the file after its first line, and the file holds credentials.
    return invalid(`cannot read ${source}: ${(error as Error).message.split('\n')[0]}`, 'check the file with kubectl config view');
  }
  const names = config.contexts.map(({ name }) => name);
  const isInPod = names.length === 0 && context === undefined && environment('KUBERNETES_SERVICE_HOST') !== undefined;
  if (isInPod) config.loadFromCluster();
  else if (names.length === 0)
    return invalid(`no Kubernetes context was found in ${source}`, 'set KUBECONFIG to the file that kubectl uses');
  const name = context ?? config.currentContext;
  const selected = config.getContextObject(name);
  if (!selected) return invalid(`${source} has no ${name ? `context '${name}'` : 'current context'}`, `name one of: ${names.join(', ')}`);
  config.setCurrentContext(name);
  const server = config.getCurrentCluster()?.server;
  if (server === undefined || !URL.canParse(server))
    return invalid(`the context '${name}' names no cluster with a valid server URL`, 'check it with kubectl config view');
  const authenticated = createRenewingAuthenticator(config, paths, agents);
  return ok({
    context: isInPod ? null : name,
    namespace: selected.namespace?.trim() || 'default',
    server,
    request: (method, path, body) => authenticated((options) => send(`${server}${path}`, { ...options, method }, body)),
    portForward: (namespace, pod, port) =>
      authenticated((options) => forward(`${server}/api/v1/namespaces/${namespace}/pods/${pod}/portforward?ports=${port}`, options)),
  });
}

/**
 * Lets a credential plugin prompt, as kubectl does: it gets the terminal, and KUBERNETES_EXEC_INFO tells it so. The library
 * offers no option for this, so its private spawn function is replaced.
 */
function connectPluginToTerminal(config: KubeConfig): void {
  const { apiVersion, interactiveMode } = config.getCurrentUser()?.exec ?? {};
  const { authenticators } = config as unknown as { readonly authenticators: readonly { execFn?: unknown }[] };
  const authenticator = authenticators.find((each) => 'execFn' in each);
  if (authenticator === undefined || !isatty(2)) return;
  authenticator.execFn = (command: string, args: readonly string[] | null, { env = inheritedVariables() }: SpawnOptions) => {
    // In raw mode, the live view is reading the keys.
    const interactive = interactiveMode !== 'Never' && isatty(0) && !process.stdin.isRaw;
    const info = JSON.stringify({ apiVersion, kind: 'ExecCredential', spec: { interactive } });
    const plugin = spawn(command, args ?? [], {
      env: { ...env, KUBERNETES_EXEC_INFO: info },
      stdio: [interactive ? 'inherit' : 'ignore', 'pipe', 'pipe'],
    });
    plugin.stderr?.on('data', (chunk) => isatty(2) && process.stderr.write(chunk));
    return plugin;
  };
}

const noResponse = (reason: string, error: unknown): KubernetesResponse<never> => {
  const { message, code = 'unknown error' } = error as NodeJS.ErrnoException;
  return { ok: false, status: { code: 0, reason, message: message || code } };
};

/**
 * Credentials are applied to each call, so that tokens are renewed when they expire. Concurrent calls share one attempt,
 * because each would start the credential plugin, which may open a browser or ask a hardware key.
 */
function createAuthenticator(config: KubeConfig, agents: ProxyAgents | undefined) {
  connectPluginToTerminal(config);
  const { server = '', proxyUrl } = config.getCurrentCluster() ?? {};
  const proxyAgent = proxyUrl ? undefined : agents?.[server.startsWith('https:') ? 'httpsAgent' : 'httpAgent'];
  let pending: Promise<RequestOptions> | undefined;
  const apply = async (): Promise<RequestOptions> => {
    const options: RequestOptions = { headers: {} };
    await config.applyToHTTPSOptions(options).finally(() => (pending = undefined));
    return { ...options, agent: proxyAgent ?? options.agent };
  };
  return <T>(call: (options: RequestOptions) => Promise<KubernetesResponse<T>>): Promise<KubernetesResponse<T>> => {
    pending ??= apply();
    return pending.then(
      (options) => call(options).catch((error) => noResponse('Unreachable', error)),
      (error) => noResponse('Unauthorized', error),
    );
  };
}

/** Changes when a file is rewritten. Pipes are left out, because they cannot be read twice. */
const revisionOf = (paths: readonly string[]): string =>
  paths
    .filter((path) => existsSync(path))
    .map((path) => statSync(path))
    .map((stats) => (stats.isFile() ? `${stats.mtimeMs} ${stats.size}` : ''))
    .join();

/** Returns null unless the context still leads to the same server, because another cluster would list no pods of the run. */
function reloadKubeconfig(original: KubeConfig, paths: readonly string[]): KubeConfig | null {
  return orNull(() => {
    const config = loadKubeconfig(paths);
    config.setCurrentContext(original.currentContext);
    return config.getCurrentCluster()?.server === original.getCurrentCluster()?.server ? config : null;
  });
}

/** Repeats a rejected call if a new login has rewritten the kubeconfig. */
function createRenewingAuthenticator(config: KubeConfig, paths: readonly string[], agents: ProxyAgents | undefined) {
  let current = createAuthenticator(config, agents);
  let revision = revisionOf(paths);
  const authenticated: typeof current = async (call) => {
    const used = current;
    const response = await used(call);
    if (response.ok || response.status.reason !== 'Unauthorized') return response;
    if (revision !== revisionOf(paths)) {
      revision = revisionOf(paths);
      const reloaded = reloadKubeconfig(config, paths);
      if (reloaded !== null) current = createAuthenticator(reloaded, agents);
    }
    return current === used ? response : current(call);
  };
  return authenticated;
}

async function readResponse<T>(response: IncomingMessage): Promise<KubernetesResponse<T>> {
  const { statusCode: code = 0, statusMessage = '', headers } = response;
  const body = await text(response);
  const value = headers['content-type']?.includes('json') ? JSON.parse(body) : body;
  if (code >= 200 && code < 300) return { ok: true, value };
  return {
    ok: false,
    status: { code, reason: value?.reason ?? statusMessage, message: value?.message ?? (body.slice(0, 300) || statusMessage) },
  };
}

function send<T>(url: string, options: RequestOptions, body: unknown): Promise<KubernetesResponse<T>> {
  const payload = body === undefined ? '' : JSON.stringify(body);
  const type = options.method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const headers = { ...options.headers, 'user-agent': 'quilt-swarm', 'content-type': type, 'content-length': Buffer.byteLength(payload) };
  return new Promise((resolve, reject) => {
    const request = (url.startsWith('https:') ? httpsRequest : httpRequest)(url, { ...options, headers, timeout: REQUEST_MS_MAX });
    request.on('timeout', () => request.destroy(new Error(`no response within ${REQUEST_MS_MAX / 1000} s`)));
    request.on('response', (response) => resolve(readResponse(response)));
    request.on('error', reject).end(payload);
  });
}

/**
 * Each message begins with its channel: 0 for data and 1 for errors. The first message of a channel holds only the port.
 * The library's own forwarder has no backpressure, so it would hold a whole upload in memory.
 */
function forward(url: string, options: RequestOptions): Promise<KubernetesResponse<Duplex>> {
  return new Promise((resolve, reject) => {
    const settings = { ...(options as ClientOptions), handshakeTimeout: REQUEST_MS_MAX, perMessageDeflate: false };
    const socket = new WebSocket(url, 'v4.channel.k8s.io', settings);
    const stream = new Duplex({
      read: () => socket.resume(),
      write: (chunk: Buffer, _encoding, done) => socket.send(Buffer.concat([Buffer.of(0), chunk]), done),
      final(done) {
        socket.close();
        done();
      },
      destroy(error, done) {
        socket.terminate();
        done(error);
      },
    });
    const started = new Set<number | undefined>();
    socket.on('message', (message: Buffer) => {
      const data = message.subarray(started.has(message[0]) ? 1 : 3);
      started.add(message[0]);
      if (data.length === 0) return;
      if (message[0] !== 0) stream.destroy(new Error(data.toString()));
      else if (!stream.push(data)) socket.pause();
    });
    // An error may arrive before the caller has the stream. It then finds it in `errored`.
    stream.on('error', () => {});
    socket.on('open', () => resolve({ ok: true, value: stream }));
    socket.on('unexpected-response', (_request, response) => resolve(readResponse<Duplex>(response).finally(() => socket.terminate())));
    socket.on('error', reject);
    socket.on('close', () => stream.push(null));
  });
}
