// Reads the host inventory, a YAML file that QUILT_SSH_HOSTS names. It maps groups, which act as regions, to hosts; a
// plain list is a single group named after the file. The system's ssh must reach each host without prompting. Core
// counts are declared, not measured, because a request is validated before any host is contacted. Labels select hosts,
// in place of zones.

import { readFileSync } from 'node:fs';
import { basename, extname } from 'node:path';
import * as z from 'zod';
import { decodeText, withLineFeeds } from '../../../node/base/decode-text.ts';
import { fail, ok, type Problem, type Result } from '../../../node/base/errors.ts';
import { parseYaml } from '../../../node/base/yaml/aliases.ts';
import { nameOfListedHost, parseHostList } from '../../host-list.ts';

export interface Host {
  /** Unique within the file, and the first part of an instance ID. */
  readonly name: string;
  readonly host: string;
  /** Null uses ssh's default user. */
  readonly user: string | null;
  /** Null leaves the port to the ssh configuration. */
  readonly port: number | null;
  /** Null if not declared, in which case only the instance type `host` matches. */
  readonly cores: number | null;
  readonly labels: Readonly<Record<string, string>>;
  /** Folder on the host, relative to the user's home unless it is absolute. */
  readonly folder: string;
}

/** Hosts by group. */
export type Inventory = ReadonlyMap<string, readonly Host[]>;

/** Larger than any swarm. */
const HOSTS_MAX = 4096;
const DEFAULT_FOLDER = '.quilt/machines';

const hostSchema = z.strictObject({
  // No leading '-', which ssh would parse as an option.
  host: z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._:-]{0,252}$/, 'is not a valid host name or address'),
  user: z
    .string()
    .regex(/^[A-Za-z_][A-Za-z0-9_.-]{0,31}$/, 'is not a valid user name')
    .optional(),
  port: z.int().min(1).max(65_535).default(22),
  cores: z.int().min(1).max(1024).optional(),
  labels: z.record(z.string(), z.string()).default({}),
  folder: z
    .string()
    .regex(/^[^\0\n]{1,200}$/)
    .default(DEFAULT_FOLDER),
});
const groupSchema = z.array(hostSchema).min(1);
const fileSchema = z.record(z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, 'is not a valid group name'), groupSchema);

const EXAMPLE = 'frankfurt: [{ host: 10.0.0.5, user: load, cores: 8, labels: { rack: r1 } }]';

/** Fails with one QUILT_SSH_HOSTS problem for each error in the file. */
export function readInventory(path: string | undefined): Result<Inventory> {
  if (path === undefined) {
    const hint = `list the hosts, as in --on ssh:lab1,lab2, or set QUILT_SSH_HOSTS to a YAML file such as\n${EXAMPLE}`;
    return fail({ code: 'QUILT_SSH_HOSTS', message: 'no hosts are configured: QUILT_SSH_HOSTS is not set', hint });
  }
  try {
    const text = decodeText(readFileSync(path));
    if (!text.ok) return fail(...text.problems.map((problem): Problem => ({ ...problem, code: 'QUILT_SSH_HOSTS', file: path })));
    return parseInventory(parseYaml(withLineFeeds(text.value)), path);
  } catch (error) {
    return fail({ code: 'QUILT_SSH_HOSTS', file: path, message: `cannot be read: ${(error as Error).message}`, hint: EXAMPLE });
  }
}

/** Returns a group for each region that lists its hosts. The file is read only if another region may need it. */
export function inventoryFor(regions: readonly string[], path: string | undefined): Result<Inventory> {
  const listed = new Map<string, readonly Host[]>();
  for (const region of regions) {
    const hosts = parseHostList(region)?.map((host) => ({
      ...host,
      name: nameOfListedHost(host),
      cores: null,
      labels: {},
      // Lab machines often share one home folder over NFS.
      folder: `.quilt/hosts/${nameOfListedHost(host).replaceAll(':', '_')}`,
    }));
    if (hosts !== undefined) listed.set(region, hosts);
  }
  if (regions.length > 0 && regions.every((region) => listed.has(region))) return ok(listed);
  const file = readInventory(path);
  return file.ok ? ok(new Map([...file.value, ...listed])) : file;
}

function parseInventory(content: unknown, path: string): Result<Inventory> {
  const groups = Array.isArray(content) ? { [basename(path, extname(path))]: content } : content;
  const parsed = fileSchema.safeParse(groups);
  const invalid = (message: string, key = ''): Problem => ({ code: 'QUILT_SSH_HOSTS', file: path, key, message, hint: EXAMPLE });
  if (!parsed.success) return fail(...parsed.error.issues.map(({ message, path: key }) => invalid(message, key.join('.'))));
  const inventory = new Map(Object.entries(parsed.data).map(([group, hosts]) => [group, hosts.map(hostOf)]));
  const names = [...inventory.values()].flat().map(({ name }) => name);
  const duplicates = names.filter((name, index) => names.indexOf(name) < index);
  if (duplicates.length > 0) return fail(...duplicates.map((name) => invalid(`${name} is listed twice`)));
  return names.length <= HOSTS_MAX
    ? ok(inventory)
    : fail(invalid(`the inventory has ${names.length} hosts; at most ${HOSTS_MAX} are allowed`));
}

const hostOf = ({ host, user, port, cores, labels, folder }: z.infer<typeof hostSchema>): Host => ({
  name: port === 22 ? host : `${host}:${port}`,
  host,
  user: user ?? null,
  port,
  cores: cores ?? null,
  labels,
  folder,
});
