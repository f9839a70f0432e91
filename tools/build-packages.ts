// Rewrites files of third-party packages as the build bundles them, to leave out what the program does not use.

import { readFileSync } from 'node:fs';
import type { Plugin } from 'esbuild';
import { permissionRows } from '../bootstrap/clouds/aws/permissions.ts';

/** Node has its own fetch and WebSocket, so the proxies need only this part of undici. ProxyAgent calls `connect`. */
const UNDICI_DISPATCHERS = `require('./lib/dispatcher/dispatcher').prototype.connect = require('./lib/api/api-connect');
export const Agent = require('./lib/dispatcher/agent');
export const Pool = require('./lib/dispatcher/pool');
export const ProxyAgent = require('./lib/dispatcher/proxy-agent');
export const buildConnector = require('./lib/core/connect');
export const { setGlobalDispatcher } = require('./lib/global');`;

/** The SDK has a command for each of EC2's hundreds of actions, and the provider can call only those that its IAM policy allows. */
function ec2Module(): string {
  const actions = permissionRows.flatMap(({ action }) => /^ec2:(\w+)$/.exec(action)?.[1] ?? []);
  const commands = actions.map((action) => `export * from '../dist-es/commands/${action}Command.js';`);
  return ["export { EC2Client } from '../dist-es/EC2Client.js';", ...commands].join('\n');
}

/** The schemas of EC2's commands are plain data, but esbuild keeps unused ones because of their computed keys. */
const withPureSchemas = (source: string): string =>
  source.replace(/\bvar ([\w$]+) = (\[[^;]*\]);$/gm, 'var $1 = /* @__PURE__ */ (() => $2)();');

interface PackageRule {
  readonly filter: RegExp;
  readonly namespace?: string;
  readonly rewrite: (source: string) => string;
}

const PACKAGE_RULES: readonly PackageRule[] = [
  // Half of zod is its messages in other languages.
  { filter: /zod[\\/]v4[\\/]locales[\\/]index\.js$/, rewrite: () => 'export {}' },
  { filter: /client-ec2[\\/]dist-cjs[\\/]index\.js$/, rewrite: ec2Module },
  { filter: /client-ec2[\\/]dist-es[\\/]schemas[\\/]/, rewrite: withPureSchemas },
  // We use only the kubeconfig reader of the Kubernetes library, without its generated API classes, which alone use undici.
  {
    filter: /client-node[\\/]dist[\\/]gen[\\/]index\.js$/,
    rewrite: () => "export * from './configuration.js'; export * from './servers.js';",
  },
  { filter: /^undici$/, namespace: 'unused', rewrite: () => 'export let Agent, ProxyAgent, fetch;' },
  { filter: /[\\/]undici[\\/]index\.js$/, rewrite: () => UNDICI_DISPATCHERS },
  // The dispatchers use these modules only for undici's own FormData class, which is not exported here.
  { filter: /[\\/]undici[\\/]lib[\\/]web[\\/]/, rewrite: () => 'exports.webidl = { is: { FormData: () => false } };' },
  // The portable HTTP parser is fast enough for API calls.
  { filter: /llhttp_simd-wasm\.js$/, rewrite: () => "module.exports = require('./llhttp-wasm.js');" },
];
/** The rules that have changed no file yet. An upgrade of a package can move or reword the files that a rule expects. */
const idleRules = new Set(PACKAGE_RULES);

/** Removes startup work that packages do for rarely used features. */
export const cheaperPackages: Plugin = {
  name: 'cheaper-packages',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^undici$/ }, ({ path, importer }) =>
      importer.includes('@kubernetes') ? { path, namespace: 'unused' } : undefined,
    );
    for (const rule of PACKAGE_RULES) {
      const { filter, namespace = 'file', rewrite } = rule;
      onLoad({ filter, namespace }, ({ path }) => {
        const source = namespace === 'file' ? readFileSync(path, 'utf8') : '';
        const contents = rewrite(source);
        if (contents !== source) idleRules.delete(rule);
        return { contents };
      });
    }
  },
};

export function assertRulesApplied(): void {
  const filters = [...idleRules].map(({ filter }) => filter).join(', ');
  if (idleRules.size > 0)
    throw new Error(`no file was changed by ${filters}: adapt PACKAGE_RULES in tools/build-packages.ts to the package`);
}
