// Reads the cloud that `OS_CLOUD` names from clouds.yaml, merged with the secrets in secure.yaml ("Configuring
// OpenStack SDK Applications", docs.openstack.org/openstacksdk). It exposes the values as the environment variables
// that profiles.ts reads. The file takes precedence over leftovers from an openrc file, and the environment supplies
// missing values, such as a password.

import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { orNull } from '../../../node/base/results.ts';
import { parseYaml } from '../../../node/base/yaml/aliases.ts';
import type { CloudComponents } from '../../cloud.ts';

type Environment = CloudComponents['environment'];
type Values = Readonly<Record<string, unknown>>;

const isRecord = (value: unknown): value is Values => typeof value === 'object' && value !== null && !Array.isArray(value);

/** Returns the paths in the search order of OpenStack's tools. */
const searchPaths = (environment: Environment): readonly string[] => {
  const configuredPath = environment('OS_CLIENT_CONFIG_FILE');
  const folders = ['.', join(environment('XDG_CONFIG_HOME') ?? join(homedir(), '.config'), 'openstack'), '/etc/openstack'];
  return [
    ...(configuredPath === undefined ? [] : [configuredPath]),
    ...folders.flatMap((folder) => [join(folder, 'clouds.yaml'), join(folder, 'clouds.yml')]),
  ];
};

/** Returns null if the file does not exist. Throws if it is not valid YAML. */
function readClouds(path: string): Values | null {
  const text = orNull(() => readFileSync(path, 'utf8'));
  if (text === null) return null;
  const file: unknown = parseYaml(text);
  return isRecord(file) && isRecord(file.clouds) ? file.clouds : {};
}

function deepMerge(base: unknown, override: unknown): unknown {
  if (!isRecord(base) || !isRecord(override)) return override ?? base;
  const names = new Set([...Object.keys(base), ...Object.keys(override)]);
  return Object.fromEntries([...names].map((name) => [name, deepMerge(base[name], override[name])]));
}

/** Older files use "tenant" for "project". */
const ALIASES: Readonly<Record<string, string>> = {
  OS_PROJECT_NAME: 'tenant_name',
  OS_PROJECT_ID: 'tenant_id',
  OS_INTERFACE: 'endpoint_type',
};

function lookUpVariable(cloud: Values, name: string): string | undefined {
  const auth = isRecord(cloud.auth) ? cloud.auth : {};
  const key = name.replace(/^OS_/, '').toLowerCase();
  const value = auth[key] ?? cloud[key] ?? auth[ALIASES[name] ?? ''] ?? cloud[ALIASES[name] ?? ''];
  return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
}

/** Returns the environment unchanged if `OS_CLOUD` is not set. Fails with QUILT_OS_CREDENTIALS. */
export function withNamedCloud(environment: Environment): Result<Environment> {
  const name = environment('OS_CLOUD') ?? '';
  if (name === '') return ok(environment);
  const credentialsFailure = (message: string, hint: string) => fail({ code: 'QUILT_OS_CREDENTIALS', message, hint });
  const paths = searchPaths(environment);
  for (const path of paths) {
    try {
      const clouds = readClouds(path);
      if (clouds === null) continue;
      const cloud = deepMerge(clouds[name], readClouds(join(dirname(path), 'secure.yaml'))?.[name]);
      if (!isRecord(cloud))
        return credentialsFailure(
          `OS_CLOUD is ${name}, but ${path} has no such cloud`,
          `it has ${Object.keys(clouds).join(', ') || 'none'}`,
        );
      return ok((variable) => (variable.startsWith('OS_') ? lookUpVariable(cloud, variable) : undefined) ?? environment(variable));
    } catch (error) {
      return credentialsFailure(
        `${path} cannot be read: ${(error as Error).message.split('\n')[0]}`,
        'it must be valid YAML in the clouds.yaml format',
      );
    }
  }
  return credentialsFailure(`OS_CLOUD is ${name}, but no clouds.yaml was found`, `searched ${paths.join(', ')}`);
}
