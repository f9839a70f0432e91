// Routes this process's HTTP requests through the proxy configured in the environment. Launchers use it to reach cloud
// providers; generated load never does, and instances have a separate environment. It uses the built-in support of
// Node.js, so it covers `fetch` in every cloud module.

import http from 'node:http';
import { proxySettings } from '../base/proxy-settings.ts';

let isConfigured = false;

/** Idempotent. Returns false if a proxy is configured but this version of Node.js is too old to use it. */
export function useProxies(environment: (name: string) => string | undefined): boolean {
  const settings = isConfigured ? null : proxySettings(environment);
  if (settings === null) return true;
  if (typeof http.setGlobalProxyFromEnv !== 'function') return false;
  http.setGlobalProxyFromEnv({ ...settings });
  isConfigured = true;
  return true;
}
