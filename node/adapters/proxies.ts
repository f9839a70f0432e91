// The one place where an operator's command adopts the proxy and CA settings of its environment. That covers `fetch`, and
// every other client gets its agents or its connector from here. Load runs in other processes, which never do this.
// Every node imports this file, so the HTTP and TLS modules are loaded on demand.

import type { Connector, ProxyAgents, ProxyRoutes, Route } from '../api/outbound.ts';
import { ok, type Result } from '../base/errors.ts';
import { isSocks, type ProxySettings, proxySettings } from '../base/proxy-settings.ts';

type Environment = (name: string) => string | undefined;
type Warn = (text: string) => void;

export interface Proxies {
  readonly settings: ProxySettings;
  readonly agents: ProxyAgents;
  readonly connector: Connector;
}

let adoption: Promise<Result<null>> | undefined;
let active: Proxies | undefined;

/** Idempotent. Fails with QUILT_PROXY_ADDRESS. */
export function useProxies(environment: Environment, warn: Warn): Promise<Result<null>> {
  adoption ??= adopt(environment, warn);
  return adoption;
}

export const hasAdoptedProxySettings = (): boolean => adoption !== undefined;

/** Returns undefined before `useProxies`, and if no proxy is configured. Providers are bundled separately, so they must not call this. */
export const activeProxies = (): Proxies | undefined => active;

async function adopt(environment: Environment, warn: Warn): Promise<Result<null>> {
  const parsed = proxySettings(environment);
  if (!parsed.ok) return parsed;
  await trustCas(environment, warn);
  const settings = parsed.value;
  if (settings === null) return ok(null);
  if (isSocks(settings.http) || isSocks(settings.https))
    warn('warning: connections to AWS, Kubernetes and a committee do not use a SOCKS proxy: set an http:// proxy if they need one');
  const [{ installAgents }, { createConnector }] = await Promise.all([import('./proxies/agents.ts'), import('./proxies/connector.ts')]);
  active = { settings, agents: installAgents(settings), connector: createConnector(settings) };
  return ok(null);
}

/** An invalid setting is a warning, because it must not keep an operator from stopping a run, or from one that needs no proxy. */
async function optionalSettings(environment: Environment, warn: Warn): Promise<ProxySettings | null> {
  if (active !== undefined) return active.settings;
  const parsed = proxySettings(environment);
  if (!parsed.ok) for (const { message, hint } of parsed.problems) warn(`warning: ${message}, so no proxy is used: ${hint}`);
  if (!parsed.ok || parsed.value === null) return null;
  await trustCas(environment, warn);
  return parsed.value;
}

/** For connections to nodes and enrolled hosts. It does not change the route of any other client. */
export async function openConnector(environment: Environment, warn: Warn, likelierRoute?: Route): Promise<Connector | undefined> {
  const settings = await optionalSettings(environment, warn);
  return settings === null ? undefined : (await import('./proxies/connector.ts')).createConnector(settings, likelierRoute);
}

/** For an artifact store. It does not change the route of any other client, and only a launcher prefers the proxy. */
export async function openRoutes(environment: Environment, warn: Warn): Promise<ProxyRoutes | undefined> {
  if (active !== undefined) return { agents: active.agents, firstRoute: 'proxy' };
  const settings = await optionalSettings(environment, warn);
  if (settings !== null) return { agents: (await import('./proxies/agents.ts')).createAgents(settings), firstRoute: 'direct' };
  if (adoption === undefined) await trustCas(environment, warn);
  return undefined;
}

async function trustCas(environment: Environment, warn: Warn): Promise<void> {
  (await import('../protocols/tls/process-cas.ts')).trustConfiguredCas(environment, warn);
}
