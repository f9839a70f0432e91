// Parses `scout.yaml`, in which the owner of a host defines its labels and processes, what is monitored, and which
// faults are allowed. Anything that the file does not list is denied. Commands are defined only here and never in a
// scenario, so the holder of the operator's key cannot run anything that the host's owner has not approved. Faults are
// checked against the file in fault-policy.ts.

import { readFileSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import { z } from 'zod';
import { decodeText } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { suggestion } from '../../base/suggest.ts';
import { parseLenientNumber } from '../../base/yaml/coerce.ts';
import { pathAsWritten, withSchemaKeys } from '../../base/yaml/key-aliases.ts';
import { keyText } from '../../base/yaml/problems.ts';
import { findingsOf, type ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import { parseYamlSource, SCENARIO_BYTES_MAX } from '../../base/yaml/source-map.ts';
import { durationSchema, nameSchema, absolutePathSchema as path, regexSchema } from '../../plan/option-schemas.ts';
import { containerSelectorSchema, podSelectorSchema } from './containers/selectors.ts';
import { parsePrometheusSelector } from './meters/exposition.ts';
import { proxySchema } from './proxy/definition.ts';

/** Maximum entries per map, because the names become metric tags. */
const NAMES_MAX = 32;
const FINDERS = ['comm', 'pattern', 'pidFile', 'unit', 'cgroup', 'container', 'pod'] as const;

const text = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const program = z.array(text).min(1);

/** A key whose lines are all commented out is null. */
const orEmpty = <Shape extends z.ZodType>(schema: Shape) => schema.nullish().transform((input) => input ?? schema.parse({}));
const namedMapOf = <Shape extends z.ZodType>(schema: Shape) =>
  orEmpty(z.record(nameSchema, schema).refine((map) => Object.keys(map).length <= NAMES_MAX, `at most ${NAMES_MAX} names`));
const listOrAll = <Shape extends z.ZodType>(schema: Shape) =>
  z
    .union([z.literal('all'), z.array(schema)])
    .nullish()
    .transform((input) => input ?? []);

const processSchema = z
  .strictObject({
    comm: z.string().min(1).optional(),
    pattern: regexSchema.min(1).optional(),
    pidFile: path.optional(),
    unit: z
      .string()
      .regex(/^\w[\w:.@\\-]*$/, 'expected the name of one unit, such as nginx.service')
      .transform((unit) => (/\.(service|scope)$/.test(unit) ? unit : `${unit}.service`))
      .optional(),
    cgroup: path
      .refine(
        (input) => /^(\/(?!\.\.?(\/|$))[^/]+)+$/.test(input),
        'expected a cgroup path as shown in /proc/PID/cgroup, other than the root',
      )
      .optional(),
    container: containerSelectorSchema.optional(),
    pod: podSelectorSchema.optional(),
    start: program.optional(),
    instances: z.int().min(1).max(512).optional(),
    /** In milliseconds. */
    stopTimeout: durationSchema.optional(),
    clockFile: path.optional(),
  })
  .refine(
    (input) => {
      const keys = FINDERS.filter((key) => input[key] !== undefined);
      return keys.length === 1 || keys.join() === 'comm,pidFile';
    },
    `needs exactly one of ${FINDERS.join(', ')}, or pidFile with comm`,
  )
  .refine(({ container, pod, start, instances }) => (container ?? pod) === undefined || (start ?? instances) === undefined, {
    error: 'start and instances do not apply to a container or pod, which its runtime starts',
  });

const portsSchema = text
  .refine((input) => /^\d+(-\d+)?$/.test(input), { error: 'expected a port or a range such as 10000-20000', abort: true })
  .transform((input) => ({ from: Number.parseInt(input, 10), to: Number(input.split('-').at(-1)) }))
  .refine(({ from, to }) => from >= 1 && from <= to && to <= 65_535, 'ports must be from 1 to 65535, with the lower one first');

function isPeer(input: string): boolean {
  const [, address = '', bits] = /^([\w.:-]+)(?:\/(\d+))?$/.exec(input) ?? [];
  if (isIP(address) === 0) return bits === undefined && /^[\w.-]*[a-z][\w.-]*$/i.test(address);
  return Number(bits ?? 0) <= (isIP(address) === 4 ? 32 : 128);
}

const labelsSchema = namedMapOf(z.union([text.pipe(z.string().min(1).max(64)), z.strictObject({ command: program })]));
const peerSchema = z.union([
  z.string().refine(isPeer, 'expected an address, a network such as 10.0.0.0/8, or a host name'),
  z.record(nameSchema, text),
]);

const selectorSchema = z.string().transform((input, { issues }) => {
  const selector = parsePrometheusSelector(input);
  if (selector === null) issues.push({ code: 'custom', input: input, message: 'expected NAME or NAME{label="value",other!="value"}' });
  return selector ?? z.NEVER;
});

const exporterSchema = z.strictObject({
  url: z.url({ protocol: /^https?$/, error: 'expected an address such as http://127.0.0.1:9100/metrics' }),
  series: namedMapOf(selectorSchema).refine(
    (series) => Object.keys(series).length > 0,
    'list the series to collect, such as { calls: mixer_calls }',
  ),
  every: durationSchema.prefault('1s'),
});

const watchSchema = z.strictObject({
  exporters: namedMapOf(exporterSchema),
  logs: namedMapOf(z.strictObject({ file: path, match: regexSchema })),
});

const allowSchema = z.strictObject({
  faults: listOrAll(nameSchema),
  processes: listOrAll(nameSchema),
  proxies: listOrAll(nameSchema),
  ports: listOrAll(portsSchema),
  peers: listOrAll(peerSchema),
  paths: z.array(path).default([]),
  commands: namedMapOf(z.strictObject({ run: program, undo: program, healed: program.optional() })),
  /** How many containers or pods one fault may hit. */
  maxContainers: z.int().min(1).max(64).default(1),
  maxPods: z.int().min(1).max(64).default(1),
  /** In milliseconds. */
  longest: durationSchema.prefault('5m'),
  atOnce: z
    .preprocess((input) => (typeof input === 'string' ? (parseLenientNumber(input) ?? input) : input), z.int().min(1).max(16))
    .default(1),
});

const fileSchema = z.strictObject({
  labels: labelsSchema,
  processes: namedMapOf(processSchema),
  proxies: namedMapOf(proxySchema),
  containerSocket: path.optional(),
  kubernetes: z.strictObject({ context: z.string().min(1) }).optional(),
  watch: orEmpty(watchSchema),
  /** The paths, relative to this file, or the package names of fault plug-ins. A scout loads no other code. */
  plugins: z
    .array(z.string().min(1))
    .max(NAMES_MAX)
    .nullish()
    .transform((input) => input ?? []),
  allow: orEmpty(allowSchema),
});

export type ScoutFile = Omit<z.output<typeof fileSchema>, 'labels'> & {
  /** The labels that never change. Only these are metric tags. */
  readonly labels: Readonly<Record<string, string>>;
  /** The commands that print the values of the other labels. */
  readonly labelCommands: Readonly<Record<string, readonly string[]>>;
};
export type NamedProcess = z.output<typeof processSchema>;

/** The configuration of a scout without a file, which only monitors. */
export const MONITOR_ONLY: ScoutFile = withLabelCommands(fileSchema.parse({}));

function withLabelCommands(file: z.output<typeof fileSchema>): ScoutFile {
  const entries = Object.entries(file.labels);
  return {
    ...file,
    labels: Object.fromEntries(entries.flatMap(([name, value]) => (typeof value === 'string' ? [[name, value]] : []))),
    labelCommands: Object.fromEntries(entries.flatMap(([name, value]) => (typeof value === 'string' ? [] : [[name, value.command]]))),
  };
}

/** `types` lists the existing fault types, so that a misspelled one is reported immediately. */
export function readScoutFile(file: string, types?: readonly string[]): Result<ScoutFile> {
  const fileError = (message: string) => fail({ code: 'QUILT_FILE', file, message, hint: "pass the path of the host's scout.yaml" });
  let bytes: Uint8Array;
  try {
    const stats = statSync(file);
    if (!stats.isFile()) return fileError('is not a file');
    if (stats.size > SCENARIO_BYTES_MAX) return fileError('is larger than 1 MiB');
    bytes = readFileSync(file);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return fileError(code === 'ENOENT' ? 'the file does not exist' : `cannot be read: ${message}`);
  }
  const decoded = decodeText(bytes);
  return decoded.ok ? parseScoutFile(decoded.value.text, file, types) : fail(...decoded.problems.map((problem) => ({ ...problem, file })));
}

export function parseScoutFile(yamlText: string, file: string, types?: readonly string[]): Result<ScoutFile> {
  const source = parseYamlSource(yamlText, file);
  if (!source.ok) return source;
  const { value: root, problems, positionOf } = source.value;
  const duplicates: ScenarioFinding[] = [];
  const value = withSchemaKeys(fileSchema, root, [], duplicates);
  const parsed = fileSchema.safeParse(value ?? {});
  // The names of plug-ins are known only once they are loaded.
  const knownTypes = parsed.data?.plugins.length ? undefined : types;
  const findings = parsed.success
    ? [
        ...unknownNames(parsed.data, 'processes', Object.keys(parsed.data.processes)),
        ...unknownNames(parsed.data, 'proxies', Object.keys(parsed.data.proxies)),
        ...unknownNames(parsed.data, 'faults', knownTypes),
      ]
    : findingsOf(parsed.error.issues, fileSchema, value, []);
  const located = [...duplicates, ...findings].map(({ path: found, part, ...finding }) => {
    const writtenPath = pathAsWritten(root, found);
    return { ...finding, file, key: keyText(writtenPath), ...positionOf(writtenPath, part) };
  });
  return parsed.success && problems.length + located.length === 0 ? ok(withLabelCommands(parsed.data)) : fail(...problems, ...located);
}

function unknownNames(
  { allow }: Pick<ScoutFile, 'allow'>,
  key: 'faults' | 'processes' | 'proxies',
  known: readonly string[] | undefined,
): ScenarioFinding[] {
  const names = allow[key];
  if (names === 'all' || known === undefined) return [];
  return names
    .filter((name) => !known.includes(name))
    .map((name) => ({
      path: ['allow', key, names.indexOf(name)],
      part: 'value',
      code: 'QUILT_SCOUT_UNKNOWN_NAME',
      message: `${name} is ${key === 'faults' ? 'not a fault type' : `not defined under ${key}`}`,
      hint:
        known.length === 0
          ? `add ${key}: { ${name}: { ${key === 'proxies' ? 'listen: PORT, upstream: HOST:PORT' : `comm: ${name}`} } }`
          : suggestion(name, known),
    }));
}
