// `quilt-swarm new`: creates a valid starter scenario. By default it is a commented template for the built-in target
// (`quilt-swarm target`). With an address it targets that service, and with --from it imports a browser recording, curl
// commands or another tool's file. An existing file is overwritten only with --force.

import { existsSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { basename, dirname, extname, join } from 'node:path';
import { Command, Option } from 'commander';
import { err, out } from '../../adapters/terminal.ts';
import { finishWithProblems, repeated } from '../../app/finish.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { addRequestFlags, givenRequestFlags, type RequestFlags } from '../../app/options/request-flags.ts';
import { outputPathProblems } from '../../app/output-paths.ts';
import { readImportSource, STANDARD_INPUT } from '../../app/plan/import-source.ts';
import { readRequest, requestFlagsWithoutUrl, requestOptionsOf } from '../../app/plan/read-request.ts';
import { readScenario } from '../../app/plan/read-scenario.ts';
import { secretsNote, writeSecretsFile } from '../../app/plan/secrets-file.ts';
import { DISK_FULL, fail, isDiskFull, ok, type Result } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { renderNote } from '../../base/yaml/problems.ts';
import { foreignFileProblem, importScenario } from '../../scenario/import/import-scenario.ts';
import { isAddress, quickParts, schemeOf } from '../../scenario/quick.ts';
import { variableValues } from '../../scenario/quick-request.ts';
import { addressStarter, janusStarter, SCRIPT_STARTER, STARTER_TYPES, type StarterType, starterText } from '../../scenario/starter.ts';

interface Flags extends RequestFlags {
  readonly type?: StarterType | 'script';
  readonly url?: string;
  readonly from?: string;
  readonly keep?: readonly string[];
  readonly force?: boolean;
}

interface Scenario {
  readonly text: string;
  readonly notes: readonly string[];
  readonly secrets?: Readonly<Record<string, string>>;
  /** The files that its request sends, by their paths. */
  readonly files?: ReadonlyMap<string, Uint8Array>;
}

const baseOf = (file: string): string => basename(file, extname(file));

/** `shop.har` becomes shop.yaml. */
const defaultFileFor = ({ from, type }: Flags): string =>
  type === 'script' && from === undefined
    ? 'test.ts'
    : from === undefined || from === STANDARD_INPUT
      ? 'scenario.yaml'
      : `${baseOf(from)}.yaml`;

async function scenarioForUrl(file: string, url: string, flags: Flags): Promise<Result<Scenario>> {
  const read = await readRequest(url, flags, basename(file).replace(/\.ya?ml$/i, ''));
  if (!read.ok) return read;
  const request = read.value;
  const files = new Map([...request.files].map(([name, bytes]) => [join(dirname(file), name), bytes]));
  const existing = flags.force ? undefined : [...files.keys()].find((path) => existsSync(path));
  if (existing !== undefined)
    return fail({ code: 'QUILT_FILE', file: existing, message: 'already exists', hint: 'use --force to overwrite it' });
  const notes = [...files.keys()].map(
    (path) => `${path.endsWith('.body') ? 'the request body' : 'a file of the request'} is copied to ${path}`,
  );
  const secrets = variableValues(quickParts(request.address, { request }).variables);
  return ok({ text: addressStarter(request.address, request), notes, secrets, files });
}

function scenarioForJanus(url: string, flags: Flags): Result<Scenario> {
  const [name] = givenRequestFlags(flags)[0] ?? [];
  const hint = 'remove it, and edit the behavior in the new file';
  if (name !== undefined) return fail({ code: 'QUILT_REQUEST_FLAG', message: `${name} does not apply to a Janus room`, hint });
  // Janus offers no loopback address for media, so one on this machine uses an address of its network interfaces.
  const isLocal = /^wss?:\/\/(localhost|127\.[\d.]+|\[::1\])([:/]|$)/i.test(url);
  const interfaces = isLocal ? Object.values(networkInterfaces()).flat() : [];
  const mediaHost = interfaces.find((each) => each?.family === 'IPv4' && !each.internal)?.address;
  return ok({ text: janusStarter(url, mediaHost), notes: ["the scenario joins Janus's demo room 1234; set room to use another one"] });
}

async function scenarioFor(file: string, flags: Flags): Promise<Result<Scenario>> {
  const { type = 'http', url, from, keep = [] } = flags;
  if (url !== undefined) return type === 'webrtc' && /^ws/i.test(url) ? scenarioForJanus(url, flags) : scenarioForUrl(file, url, flags);
  const requestProblems = requestFlagsWithoutUrl(flags);
  if (requestProblems.length > 0) return fail(...requestProblems);
  if (from !== undefined) {
    const source = await readImportSource(from, file);
    return source.ok ? importScenario(source.value, { keep }) : source;
  }
  if (type === 'script') return ok({ text: SCRIPT_STARTER, notes: [] });
  const text = starterText(baseOf(file).replace(/[^\w-]/g, '-') || 'scenario', type);
  return ok({ text, notes: [] });
}

async function writeScenario(first: string | undefined, second: string | undefined, flags: Flags, command: Command): Promise<void> {
  // The URL of a curl command ends the line, so the file precedes it.
  if (flags.isCurlCommand && second !== undefined && isAddress(second) && !isAddress(first ?? ''))
    return writeScenario(second, first, flags, command);
  const isFirstAddress = first !== undefined && isAddress(first);
  const url = isFirstAddress ? first : flags.url;
  if (!isFirstAddress && second !== undefined) command.error(`error: ${first} is not a target URL, and only one file can be written`);
  if (url !== undefined && !isAddress(url))
    command.error(`error: ${url} is not a target URL: it must start with http://, ws://, sip:, h323:, whip:// or whep://`);
  const isWebRtcAddress = flags.type === 'webrtc' && url !== undefined && /^w[sh]/.test(schemeOf(url, requestOptionsOf(flags)));
  const otherSource = flags.from ?? (isWebRtcAddress ? undefined : flags.type) ?? (isFirstAddress ? flags.url : undefined);
  if (url !== undefined && otherSource !== undefined)
    command.error(
      'error: an address cannot be combined with --url, --type or --from, but --type webrtc takes a WHIP or WHEP URL, or the WebSocket URL of Janus, such as ws://HOST:8188',
    );
  const file = (isFirstAddress ? second : first) ?? defaultFileFor(flags);
  if (/\.har$/i.test(file)) command.error(`error: the file to create cannot be a HAR file; to import it: quilt-swarm new --from ${file}`);
  const type = flags.type ?? ((url ?? flags.from) === undefined && /\.m?ts$/i.test(file) ? 'script' : undefined);
  if (type === 'script' && !/\.m?ts$/i.test(file)) command.error('error: the script is TypeScript, so its name must end with .ts');
  const scenario = await scenarioFor(file, { ...flags, type, ...(url === undefined ? {} : { url }) });
  if (!scenario.ok) return finishWithProblems(scenario.problems);
  const pathProblems = outputPathProblems([{ label: `the new scenario ${file}`, path: file }]);
  if (pathProblems.length > 0) return finishWithProblems(pathProblems);
  try {
    // 'wx' fails if the file exists, which avoids a race between checking and writing.
    writeFileSync(file, scenario.value.text, { flag: flags.force ? 'w' : 'wx' });
    for (const [path, bytes] of scenario.value.files ?? []) writeFileSync(path, bytes, { mode: 0o600 });
  } catch (error) {
    const exists = (error as NodeJS.ErrnoException).code === 'EEXIST';
    const message = exists ? 'already exists' : `cannot be written: ${(error as Error).message}`;
    const source = exists ? await readImportSource(file, file) : null;
    // If the file is a script or a recording, the user probably meant to import it.
    const importProblem = source?.ok ? foreignFileProblem({ ...source.value, name: file }) : null;
    const hint = importProblem?.hint ?? (exists ? 'use --force to overwrite it' : 'choose another path');
    return finishWithProblems([{ code: isDiskFull(error) ? DISK_FULL : 'QUILT_FILE', file, message, hint }]);
  }
  out(`wrote ${file}`);
  const { notes, secrets = {} } = scenario.value;
  const names = Object.keys(secrets);
  const saved = names.length === 0 ? null : writeSecretsFile(file, secrets);
  if (saved?.ok === false) return finishWithProblems(saved.problems);
  for (const note of [...(saved === null ? [] : [secretsNote(file, saved.value, names)]), ...notes]) err(`note: ${sanitizeLine(note)}`);
  const args = shellJoin(file, ...(saved === null ? [] : ['--env-file', saved.value]));
  const firstCommand = flags.from === undefined && !flags.isCurlCommand ? `validate ${args}` : `run ${args} --once`;
  if (flags.from !== undefined) await reportImportProblems(file, scenario.value);
  err(`next: quilt-swarm ${firstCommand}, quilt-swarm plan ${args}, quilt-swarm run ${args}`);
}

/** Validates an import. Its problems are only notes, because it may refer to files and variables that the user has yet to supply. */
async function reportImportProblems(file: string, { text, secrets = {} }: Scenario): Promise<void> {
  const read = await readScenario({ text, file, folder: dirname(file), variables: secrets });
  if (read.ok) return;
  for (const problem of read.problems) err(renderNote(problem));
  err(`note: ${file} is not valid until this is corrected`);
}

export function command(): Command {
  const cli = new Command('new')
    .description('create a scenario file from a template, a target URL or a recording')
    .argument('[address]', 'target URL (http, ws, sip, h323, whip or whep)')
    .addArgument(new PathArgument('[file]', 'file to create (default: scenario.yaml, or test.ts for a script)'))
    .option('--from <SOURCE>', 'import a HAR file, a file of curl commands or a SIPp XML scenario; - reads standard input')
    .option(
      '--keep <WHAT>',
      'with --from, keep requests that are skipped by default: static (images, styles, scripts) or a hostname; repeatable',
      repeated,
    )
    .option('--url <URL>', 'target URL, as an alternative to the address argument')
    .addOption(
      new Option('--type <TYPE>', 'endpoint type of the template (default: http); webrtc with a ws:// address joins a Janus room').choices([
        ...STARTER_TYPES,
        'script',
      ]),
    )
    .option('--force', 'overwrite an existing file')
    .action(writeScenario);
  return addRequestFlags(cli);
}
