// Parses `scout.yaml`, in which the owner of a host defines its labels and processes, what is monitored, and which
// faults are allowed. Anything that the file does not list is denied. Commands are defined only here and never in a
// scenario, so the holder of the operator's key cannot run anything that the host's owner has not approved. Faults are
// checked against the file in fault-policy.ts.

import { readFileSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import * as z from 'zod';
import { decodeText, isEncoding } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { suggestion } from '../../base/suggest.ts';
import { parseLenientNumber } from '../../base/yaml/coerce.ts';
import { keyText } from '../../base/yaml/problems.ts';
import { findingsOf, type ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import { parseYamlSource, SCENARIO_BYTES_MAX } from '../../base/yaml/source-map.ts';
import { durationSchema, nameSchema, absolutePathSchema as path, regexSchema, sizeSchema } from '../../plan/option-schemas.ts';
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
    comm: z.string().min(1).optional().describe('Selects the processes with this name, as shown by `ps -e`.'),
    pattern: regexSchema
      .min(1)
      .optional()
      .describe('Selects the processes whose command line matches. Anchor the pattern, because `mixer` also matches `less mixer.log`.'),
    pidFile: path
      .optional()
      .describe(
        'Selects the process in this PID file, and its descendants that have the same name. The file ' +
          "must be owned by root or by the process's user, and must not be older than the process. Add " +
          "`comm` to confirm the name, which a container's PID file requires.",
      ),
    unit: z
      .string()
      .regex(/^\w[\w:.@\\-]*$/, 'expected the name of one unit, such as nginx.service')
      .transform((unit) => (/\.(service|scope)$/.test(unit) ? unit : `${unit}.service`))
      .optional()
      .describe('Selects all processes of this systemd unit.'),
    cgroup: path
      .refine(
        (input) => /^(\/(?!\.\.?(\/|$))[^/]+)+$/.test(input),
        'expected a cgroup path as shown in /proc/PID/cgroup, other than the root',
      )
      .optional()
      .describe('Selects all processes in this cgroup and below it. Write the path as in `/proc/PID/cgroup`.'),
    container: containerSelectorSchema.optional().describe("Selects running containers by name or labels, except the scout's own."),
    pod: podSelectorSchema
      .optional()
      .describe(
        "Selects Kubernetes pods by name or labels, except the scout's own. Only `delete-pod` and `evict-pod` reach pods on other hosts.",
      ),
    start: program
      .optional()
      .describe(
        'The command with which `restart` and `crash-loop` start the service. It runs in `/` as the ' +
          "scout's user, without a shell, and its output is discarded. For a supervised service, use " +
          "the supervisor's command. A unit or container needs none.",
      ),
    instances: z
      .int()
      .min(1)
      .max(512)
      .optional()
      .describe(
        'Number of unrelated process trees that `start` brings back. A restart is refused if more ' +
          'match. The default is 1, and a `unit` or `cgroup` always counts as one.',
      ),
    /** In milliseconds. */
    stopTimeout: durationSchema
      .optional()
      .describe("Time to shut down after TERM or INT, before SIGKILL. The default is 90s. If the fault's `for` is longer, that applies."),
    ready: program
      .optional()
      .describe(
        'A command that exits with 0 if the service works, such as `[pg_isready]`. It runs like `start`. A fault with a ' +
          'duration that names this entry is healed only when the command succeeds, and is refused if it fails beforehand.',
      ),
    /** In milliseconds. */
    startTimeout: durationSchema
      .refine((ms) => ms >= 1000 && ms <= 3_600_000, 'must be from 1s to 1h')
      .optional()
      .describe(
        'Time for the service to start, and again for `ready` to succeed, before the fault is stuck. The default is 30s, ' +
          'or 90s for a service to return after a crash. If it is set without `ready`, a TCP server must listen again in that time.',
      ),
    clockFile: path.optional().describe("The process's `FAKETIME_TIMESTAMP_FILE`, to which the fault `clock` writes its offset."),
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

const labelsSchema = namedMapOf(
  z.union([
    text.pipe(z.string().min(1).max(64)),
    z.strictObject({
      command: program.describe(
        "A command that prints the label's value. It runs without a shell, about 3 s before each fault whose " +
          '`where` names the label. It must exit with 0 within 3 s and print one word of up to 64 letters, digits ' +
          'and `_.:/-`. Such a label is not a metric tag, and cannot be `host` or `name`.',
      ),
    }),
  ]),
);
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
  url: z
    .url({ protocol: /^https?$/, error: 'expected an address such as http://127.0.0.1:9100/metrics' })
    .describe("URL of the exporter's metrics. A scrape is limited to 8 MB and 3 s."),
  series: namedMapOf(selectorSchema)
    .refine((series) => Object.keys(series).length > 0, 'list the series to collect, such as { calls: mixer_calls }')
    .describe(
      'Selectors by name, such as `invites_total{status!="200"}`. The matching series are summed and ' +
        'reported as `host_exporter_value{metric:NAME}` or, for a counter, ' +
        '`host_exporter_count{metric:NAME}`. Selectors support `=` and `!=`. Negative values are ignored.',
    ),
  every: durationSchema.prefault('1s').describe('Interval between scrapes.'),
});

const logSchema = z
  .strictObject({
    file: path.describe('Absolute path of the file, which is followed as by `tail -F`. Data above 4 MiB per read is skipped and counted.'),
    match: regexSchema
      .optional()
      .describe('Pattern of the lines to count, once a second. Only the first 4,096 characters of a line are searched.'),
    upload: z
      .boolean()
      .default(false)
      .describe(
        'Sends all lines that are written during a run to its operator, whether or not they match. The path must not contain a symbolic link.',
      ),
    /** In bytes. */
    maxSize: sizeSchema.prefault('1GB').describe('Maximum size of the text that is uploaded in one run, such as `500MB`.'),
    encoding: z
      .string()
      .refine(isEncoding, 'expected an encoding such as utf-8, utf-16le, windows-1252 or shift_jis')
      .default('utf-8')
      .describe('Encoding of an uploaded file that has no byte order mark.'),
    rotatedCopy: path
      .optional()
      .describe(
        "The copy that logrotate's `copytruncate` makes, such as `FILE.1`. The upload takes the last lines before a rotation from it.",
      ),
  })
  .refine(({ match, upload }) => match !== undefined || upload, 'needs match to count lines, or upload: true to collect them');

const watchSchema = z.strictObject({
  exporters: namedMapOf(exporterSchema).describe('Prometheus exporters to scrape.'),
  logs: namedMapOf(logSchema).describe('Log files to count lines in, or to upload. Without `upload`, their content never leaves the host.'),
});

const allowSchema = z.strictObject({
  faults: listOrAll(nameSchema).describe('The fault types that may be injected.'),
  processes: listOrAll(nameSchema).describe('The entries of `processes` that faults may affect.'),
  proxies: listOrAll(nameSchema).describe('The entries of `proxies` that faults may affect.'),
  ports: listOrAll(portsSchema).describe(
    'The ports and ranges, such as `10000-20000`, that network faults may affect. A fault that names no ports needs `all`.',
  ),
  peers: listOrAll(peerSchema).describe(
    'The addresses, networks, host names and labels that network faults may affect. They are compared as written, ' +
      'so a network does not allow a host name in it. A fault that names no peers needs `all`.',
  ),
  paths: z.array(path).default([]).describe('The folders that disk faults may use, including their subfolders.'),
  commands: namedMapOf(
    z.strictObject({
      run: program.describe('The program and arguments that inject the fault. It must exit with 0 within 30 s.'),
      undo: program.describe(
        'The command that heals the fault. It also runs after a failed `run` and after a ' +
          'reboot, so it must be safe when there is nothing to undo.',
      ),
      healed: program
        .optional()
        .describe('A command that exits with 0 if the fault is healed. Without it, the exit status of `undo` decides.'),
    }),
  ).describe('The commands that the fault `command` may run.'),
  maxContainers: z.int().min(1).max(64).default(1).describe('Maximum number of containers that one fault may hit.'),
  maxPods: z.int().min(1).max(64).default(1).describe('Maximum number of pods that one fault may hit.'),
  /** In milliseconds. */
  maxDuration: durationSchema.prefault('5m').describe('Maximum duration of a fault.'),
  maxConcurrent: z
    .preprocess((input) => (typeof input === 'string' ? (parseLenientNumber(input) ?? input) : input), z.int().min(1).max(16))
    .default(1)
    .describe('Maximum number of concurrent faults.'),
});

export const scoutFileSchema = z.strictObject({
  labels: labelsSchema.describe('Labels of this host, such as `{ role: media }`, by which faults and thresholds select it.'),
  processes: namedMapOf(processSchema).describe(
    'The services that the scout monitors and that faults can name. Each entry has one selector. The metrics of up to 512 ' +
      'matching processes are summed. A fault never affects PID 1, the scout, its ancestors or its helpers.',
  ),
  proxies: namedMapOf(proxySchema).describe('TCP proxies for the fault `proxy`. They run for as long as the scout does.'),
  containerSocket: path
    .optional()
    .describe('The API socket of Docker or Podman. The default is `DOCKER_HOST`, or else /var/run/docker.sock.'),
  kubernetes: z
    .strictObject({ context: z.string().min(1).describe('The kubeconfig context to use.') })
    .optional()
    .describe(
      'Access to Kubernetes. By default, the scout uses the current context of ' +
        '`KUBECONFIG` or ~/.kube/config, or else the service account of its pod.',
    ),
  watch: orEmpty(watchSchema).describe('Further sources of host metrics. They lag by one second.'),
  plugins: z
    .array(z.string().min(1))
    .max(NAMES_MAX)
    .nullish()
    .transform((input) => input ?? [])
    .describe('Fault plug-ins, as package names or as paths relative to this file. A scout loads no other code.'),
  allow: orEmpty(allowSchema).describe('The faults that this host permits. The scout refuses everything that is not listed.'),
});

export type ScoutFile = Omit<z.output<typeof scoutFileSchema>, 'labels'> & {
  /** The labels that never change. Only these are metric tags. */
  readonly labels: Readonly<Record<string, string>>;
  /** The commands that print the values of the other labels. */
  readonly labelCommands: Readonly<Record<string, readonly string[]>>;
};
export type NamedProcess = z.output<typeof processSchema>;
export type NamedLog = z.output<typeof logSchema>;

/** The configuration of a scout without a file, which only monitors. */
export const MONITOR_ONLY: ScoutFile = withLabelCommands(scoutFileSchema.parse({}));

function withLabelCommands(file: z.output<typeof scoutFileSchema>): ScoutFile {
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
  const decoded = decodeText(bytes, { file });
  return decoded.ok ? parseScoutFile(decoded.value, file, types) : decoded;
}

export function parseScoutFile(yamlText: string, file: string, types?: readonly string[]): Result<ScoutFile> {
  const source = parseYamlSource(yamlText, file);
  if (!source.ok) return source;
  const { value, problems, positionOf } = source.value;
  const parsed = scoutFileSchema.safeParse(value ?? {});
  // The names of plug-ins are known only once they are loaded.
  const knownTypes = parsed.data?.plugins.length ? undefined : types;
  const findings = parsed.success
    ? [
        ...unknownNames(parsed.data, 'processes', Object.keys(parsed.data.processes)),
        ...unknownNames(parsed.data, 'proxies', Object.keys(parsed.data.proxies)),
        ...unknownNames(parsed.data, 'faults', knownTypes),
      ]
    : findingsOf(parsed.error.issues, scoutFileSchema, value, []);
  const located = findings.map(({ path: at, part, ...finding }) => ({ ...finding, file, key: keyText(at), ...positionOf(at, part) }));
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
