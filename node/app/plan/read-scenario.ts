// Reads a scenario from its text and folder: connects the pure parser (node/scenario/parse.ts) to the file system and the
// registry of endpoint types. The commands and every node use it, so they report the same errors.

import { accessSync, constants, existsSync, realpathSync, statSync } from 'node:fs';
import { basename, delimiter, dirname, isAbsolute, join, normalize } from 'node:path';
import { environmentVariable } from '../../adapters/environment.ts';
import { unresolvedHosts } from '../../adapters/name-lookup.ts';
import { err } from '../../adapters/terminal.ts';
import { noteInput, openFileRanges, readFileOrPipe, readWholeFile } from '../../adapters/whole-file.ts';
import { decodeText } from '../../base/decode-text.ts';
import type { Result } from '../../base/errors.ts';
import { fail, ok, type Problem } from '../../base/errors.ts';
import { hostOf } from '../../base/host-port.ts';
import { createRedactor, redactStrings } from '../../base/redactor.ts';
import { succeeds } from '../../base/results.ts';
import { renderNote } from '../../base/yaml/problems.ts';
import { SCENARIO_BYTES_MAX, tooLargeProblem } from '../../base/yaml/source-map.ts';
import { targetsOf } from '../../plan/allowed-targets.ts';
import type { ReadScenario } from '../../runtime/load-run.ts';
import { loadEndpointTypes, loadNamedEndpointTypes, typesMentionedIn } from '../../runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../runtime/registry/fault-registry.ts';
import { BUNDLE_BYTES_MAX } from '../../runtime/scenario-bundle.ts';
import { type Builder, derivedFilesOf, NO_DERIVED_FILES } from '../../scenario/derived-files.ts';
import { NO_FILES, type ScenarioFiles } from '../../scenario/endpoint-kind.ts';
import { isK6Script } from '../../scenario/import/other-tools.ts';
import { NO_MEETINGS } from '../../scenario/meeting-total.ts';
import { parseScenario } from '../../scenario/parse.ts';
import { isAddress, type QuickInit, quickRun, schemeOf } from '../../scenario/quick.ts';
import { redactProblems } from '../../scenario/secrets.ts';
import { type LoadTotal, writeTotal } from '../../scenario/total.ts';
import { UNKNOWN_TYPE } from '../../scenario/validate/groups.ts';
import { pluginKindOf } from '../../scenario/validate/plugins.ts';
import { unresolvedProblems } from '../../scenario/validate/unresolved-hosts.ts';
import { mergedMetrics } from '../../stats/metrics/merged-metrics.ts';
import { withRolesByName } from '../../stats/metrics/roles-by-name.ts';
import { compileModule } from '../compile/compile-module.ts';
import { convertWithFfmpeg } from '../media/convert-file.ts';
import { importClip } from '../media/import-clip.ts';
import { importSpeech } from '../media/import-speech.ts';
import { type K6Flags, totalWithK6Flags, urlLoadWithK6Flags } from '../options/k6-flags.ts';
import type { RequestFlags } from '../options/request-flags.ts';
import { missingScenarioHint } from '../options/scenario-argument.ts';
import { givenVariableNames, readVariables, type VariableFlags } from '../options/variable-sources.ts';
import { readRequest, requestFlagsWithoutUrl, requestOptionsOf, type UrlRequest, urlLoadProblems } from './read-request.ts';
import {
  atOptionsKey,
  type GeneratedScenario,
  isScriptPath,
  type ScriptRun,
  TARGET_WITHOUT_SCRIPT,
  withoutGeneratedPosition,
} from './script-scenario.ts';

/** A path from a data row can be any text, for which `existsSync` returns false where `statSync` would throw. */
function isInputFile(path: string): boolean {
  const isFile = existsSync(path) && statSync(path).isFile();
  if (isFile) noteInput(path);
  return isFile;
}

const isExecutable = (path: string): boolean => succeeds(() => accessSync(path, constants.X_OK)) && isInputFile(path);

/** Limit for files from --with. All other files must fit into the bundle that every node fetches. */
const EXTRA_BYTES_MAX = 256 * 1024 * 1024;
const TOO_LARGE_HINT = 'every node downloads it: split it, or pass its folder with --with NAME=FOLDER and refer to it as ./extras/NAME/...';

/** A UTF-16 file has twice as many bytes. */
const SCENARIO_FILE_BYTES_MAX = 2 * SCENARIO_BYTES_MAX;

/** File name of a scenario that is generated from an address. */
const GENERATED_SCENARIO_NAME = 'scenario.yaml';

function localPathOf(path: string, folder: string, extrasFolder: string | null): string {
  if (isAbsolute(path)) return path;
  const normalized = normalize(path);
  return extrasFolder !== null && normalized.startsWith('extras/')
    ? join(extrasFolder, normalized.slice('extras/'.length))
    : join(folder, path);
}

export const builderIn = (folder: string, extrasFolder: string | null, convert = convertWithFfmpeg): Builder => ({
  folder,
  pathOf: (path) => localPathOf(path, folder, extrasFolder),
  compile: (request) => compileModule(folder, request),
  importClip: (source) => importClip(source, localPathOf(source.file, folder, extrasFolder), convert),
  importSpeech: (file, codec) => importSpeech(file, codec, localPathOf(file, folder, extrasFolder), convert),
  built: new Map(),
});

/** Gives the parser access to the scenario's folder and to this machine's programs. */
export function scenarioFiles(folder: string, extrasFolder: string | null = null): ScenarioFiles {
  const resolvePath = (path: string): string => localPathOf(path, folder, extrasFolder);
  const searchPath = (environmentVariable('PATH') ?? '').split(delimiter).filter((part) => part !== '');
  const isExtra = (path: string): boolean => normalize(path).startsWith('extras/');
  const limitOf = (path: string): readonly [bytesMax: number, hint: string] =>
    isExtra(path) ? [EXTRA_BYTES_MAX, 'split it'] : [BUNDLE_BYTES_MAX, TOO_LARGE_HINT];
  return {
    read: (path) => readWholeFile(resolvePath(path), path, ...limitOf(path)),
    open: (path) => openFileRanges(resolvePath(path), path, ...limitOf(path)),
    fileExists: (path) => isInputFile(resolvePath(path)),
    realPath: (path) => (existsSync(resolvePath(path)) ? realpathSync.native(resolvePath(path)) : undefined),
    sizeOf: (path) => (existsSync(resolvePath(path)) ? statSync(resolvePath(path)).size : undefined),
    commandExists: (name) =>
      name.includes('/') ? isExecutable(resolvePath(name)) : searchPath.some((part) => isExecutable(join(part, name))),
  };
}

/** `built` holds files that exist only in memory, by their paths in the bundle. */
type ScenarioSource = Parameters<ReadScenario>[0] & { readonly built?: ReadonlyMap<string, Uint8Array> | undefined };

export const readScenario = async (source: ScenarioSource): ReturnType<ReadScenario> => {
  const { text, file, folder, variables, extrasFolder = null, mayRunCode = true } = source;
  // Most scenarios have no faults, so their nodes skip loading the fault types.
  const faultTypes = text.includes('faults') ? await loadFaultTypes() : new Map();
  const localFiles = folder === null ? NO_FILES : scenarioFiles(folder, extrasFolder);
  const isInMemory = (path: string): boolean => source.built?.has(normalize(path)) === true;
  const fileExists = (path: string): boolean => isInMemory(path) || localFiles.fileExists(path);
  const read = (path: string): Result<Uint8Array> => {
    const bytes = source.built?.get(normalize(path));
    return bytes === undefined ? localFiles.read(path) : ok(bytes);
  };
  const sizeOf = (path: string): number | undefined => source.built?.get(normalize(path))?.length ?? localFiles.sizeOf?.(path);
  const files = { ...localFiles, fileExists, read, sizeOf, ...(source.assumesPrograms && { commandExists: () => true }) };
  const builder = folder === null || source.isUnpacked ? undefined : builderIn(folder, extrasFolder);
  for (const [path, bytes] of source.built ?? []) builder?.built.set(path, bytes);
  const derived = mayRunCode ? derivedFilesOf(files, builder) : NO_DERIVED_FILES;
  let endpointTypes = [...(await loadNamedEndpointTypes(typesMentionedIn(text))).values()];
  let parsed = parseScenario(text, file, { variables, endpointTypes, faultTypes, files, derived });
  if (!parsed.ok && parsed.problems.some(({ code }) => code === UNKNOWN_TYPE)) {
    endpointTypes = [...(await loadEndpointTypes()).values()];
    parsed = parseScenario(text, file, { variables, endpointTypes, faultTypes, files, derived });
  }
  if (!parsed.ok) return parsed;
  const { groups } = parsed.value;
  const used = new Set(groups.flatMap(({ type, clients = [] }) => [type, ...clients.map((client) => client.type)]));
  const plugins = [...new Set(groups.filter(({ isPlugin }) => isPlugin).map(({ type }) => type))].map(pluginKindOf);
  const types = [...endpointTypes, ...plugins]
    .filter(({ type }) => used.has(type))
    .map(({ type, metrics, metricsOf }) => {
      const additional = parsed.value.groups.filter((group) => group.type === type).flatMap(({ behavior }) => metricsOf?.(behavior) ?? []);
      const clientOf = groups.filter(({ clients }) => clients?.some((client) => client.type === type)).map(({ name }) => name);
      // A run stores these declarations, and only the reference needs their details.
      const declarations = mergedMetrics([...metrics, ...additional.map(withRolesByName)]).map(
        ({ details: _details, ...declaration }) => declaration,
      );
      return { type, metrics: declarations, ...(clientOf.length > 0 && { clientOf }) };
    });
  const scenario = { ...parsed.value, files: parsed.value.files.filter((path) => !isInMemory(path)) };
  return ok({ scenario, types, ...(builder && { built: builder.built }) });
};

/**
 * Explains that a file is not a scenario if it belongs to another tool. The importers are loaded lazily, because nodes
 * do not need them.
 */
async function otherToolProblem(name: string, text: string): Promise<Problem | null> {
  const { foreignFileProblem } = await import('../../scenario/import/import-scenario.ts');
  return foreignFileProblem({ name, text });
}

/** The signatures of other tools' files are near their start. */
const SIGNATURE_BYTES = 65_536;

async function unreadFileProblems(path: string, problems: readonly Problem[]): Promise<Problem[]> {
  const code = 'QUILT_SCENARIO_FILE';
  if (!existsSync(path)) return problems.map(({ message }) => ({ code, message, hint: missingScenarioHint(path) }));
  const ownProblems = problems.map((problem): Problem => ({ ...problem, code }));
  if (isScriptPath(path)) return ownProblems;
  const file = openFileRanges(path, path, Number.POSITIVE_INFINITY);
  const start = file.ok ? new TextDecoder().decode(file.value.subarray(0, SIGNATURE_BYTES)) : '';
  const formatProblem = await otherToolProblem(path, start);
  if (formatProblem !== null) return [formatProblem];
  return problems.some((problem) => problem.code === 'QUILT_FILE_TOO_LARGE') ? [tooLargeProblem(path)] : ownProblems;
}

async function isK6Entry(path: string, text: string): Promise<boolean> {
  if (isK6Script(text)) return true;
  const { hasK6Module } = await import('./k6-modules.ts');
  // A script of ours may share a module with k6 scripts, for example one that imports only k6's types.
  return hasK6Module(path) && !derivedFilesOf(NO_FILES, builderIn(dirname(path), null)).compile(`./${basename(path)}`, 'script').ok;
}

/** The problems of a generated scenario quote its address. An unencoded delimiter in a password makes that address invalid. */
function addressProblems(address: string, problems: readonly Problem[]): Problem[] {
  if (/^\w+:\/\/[^/?#@:[]*:(?!\d+[/?#])[^@]*[/?#].*@/.test(address))
    return [{ code: 'QUILT_SCENARIO_FILE', message: 'the password in the URL contains /, ? or #', hint: 'write them as %2F, %3F and %23' }];
  return redactStrings([...problems], createRedactor().name);
}

interface AddressFlags extends VariableFlags, RequestFlags {
  /** The command is about to load the target, so it may send a request beforehand. */
  readonly mayContactTarget?: boolean;
}

const PAGE_NOTE = 'note: the URL answers GET like a page, so it is loaded over HTTP; for WebRTC, write whip:// or whep://';
const WEBRTC_NOTE = 'note: the path stands for WebRTC, unless a run finds a page there; for HTTP, write quilt-swarm curl URL';

/** Loads a URL whose path suggests WebRTC over plain HTTP if its server returns a page. */
async function checkedRequest(request: UrlRequest, { insecure, mayContactTarget }: AddressFlags): Promise<UrlRequest> {
  const isGuess = /^http/i.test(request.address) && schemeOf(request.address, request).startsWith('wh');
  if (!isGuess) return request;
  const { isOrdinaryPage } = await import('./ordinary-page.ts');
  const isPage = mayContactTarget === true && (await isOrdinaryPage(request, insecure === true));
  err(isPage ? PAGE_NOTE : WEBRTC_NOTE);
  return isPage ? { ...request, isPlainHttp: true } : request;
}

/** Generates the scenario of a URL run. Its files may be anywhere, or pipes, so they enter the bundle as built files. */
async function readAddress(address: string, flags: AddressFlags, extrasFolder: string | null, load: QuickInit) {
  const loadProblems = urlLoadProblems(address, flags, load);
  if (loadProblems.length > 0) return fail(...loadProblems);
  const request = await readRequest(address, flags);
  if (!request.ok) return request;
  const checked = load.only === undefined ? await checkedRequest(request.value, flags) : request.value;
  const { text, variables: credentials } = quickRun(checked.address, { ...load, request: checked });
  const given = await readVariables(flags, text);
  if (!given.ok) return given;
  // The request flags override the environment. The password in a URL may be a placeholder for a variable.
  const { password: _password, ...requestCredentials } = credentials;
  const variables = { ...credentials, ...given.value, ...requestCredentials };
  const read = await readScenario({ text, file: address, folder: '.', variables, extrasFolder, built: request.value.files });
  return read.ok ? ok({ ...read.value, text, variables, name: GENERATED_SCENARIO_NAME }) : fail(...addressProblems(address, read.problems));
}

/** Returns the scenario of a YAML file or of a script of ours, with the load of the flags. */
async function scenarioWithTotal(
  run: ScriptRun,
  fileText: string,
  extrasFolder: string | null,
  total: Result<LoadTotal>,
): Promise<Result<GeneratedScenario>> {
  if (!total.ok) return total;
  if (!isScriptPath(run.path)) return ok({ text: writeTotal(fileText, total.value) });
  const { scriptScenario } = await import('./script-options.ts');
  const text = scriptScenario(run, derivedFilesOf(NO_FILES, builderIn(dirname(run.path), extrasFolder)), total.value);
  return text.ok ? ok({ text: writeTotal(text.value, total.value) }) : text;
}

export interface LoadLocation {
  /** Other machines generate the load, and may resolve names that this one cannot. */
  readonly isLoadRemote?: boolean;
}

/**
 * Reads and parses a scenario file, or generates a scenario if the path is an address. Also resolves the targets, so
 * that an unknown host name is found before anything starts.
 */
export async function readScenarioFile(
  path: string,
  flags: AddressFlags & K6Flags & LoadLocation & { readonly target?: readonly string[] | undefined },
  extrasFolder: string | null = null,
  total: LoadTotal & Pick<QuickInit, 'only'> = {},
) {
  if (total.only !== undefined && !(isAddress(path) && schemeOf(path, requestOptionsOf(flags)).startsWith('whep'))) {
    const hint = `in a scenario file, set subscribe: { only: ${total.only} } in the behavior of a webrtc group`;
    return fail({ code: 'QUILT_SCENARIO_FILE', message: '--only applies only to a WHEP URL', hint });
  }
  if (flags.target !== undefined && (isAddress(path) || !isScriptPath(path))) return fail(TARGET_WITHOUT_SCRIPT);
  if (total.meetings !== undefined && isAddress(path)) return fail(NO_MEETINGS);
  if (isAddress(path)) {
    const urlLoad = urlLoadWithK6Flags(total, flags);
    return urlLoad.ok ? readAddress(path, flags, extrasFolder, urlLoad.value) : urlLoad;
  }
  const load = totalWithK6Flags(total, flags);
  const requestProblems = requestFlagsWithoutUrl(flags);
  if (requestProblems.length > 0) return fail(...requestProblems);
  const bytes = await readFileOrPipe(path, isScriptPath(path) ? BUNDLE_BYTES_MAX : SCENARIO_FILE_BYTES_MAX);
  if (!bytes.ok) return fail(...(await unreadFileProblems(path, bytes.problems)));
  const decoded = decodeText(bytes.value, { file: path });
  if (!decoded.ok) return decoded;
  const isScript = isScriptPath(path);
  const isK6 = isScript && (await isK6Entry(path, decoded.value));
  if (total.meetings !== undefined && isK6) return fail(NO_MEETINGS);
  const run = { path, targets: flags.target ?? [], variables: await givenVariableNames(flags) };
  const written = isK6
    ? await (await import('./script-k6.ts')).scenarioOfK6Script(run, flags, extrasFolder, total)
    : await scenarioWithTotal(run, decoded.value, extrasFolder, load);
  if (!written.ok) return written;
  const lineCount = decoded.value.trimEnd().split('\n').length;
  // The flags that set the load append a line, which the file does not have.
  const withinFile = (problem: Problem): Problem =>
    problem.key?.startsWith('total') && (problem.line ?? 0) > lineCount ? withoutGeneratedPosition(problem) : problem;
  const located = (problems: readonly Problem[]): readonly Problem[] =>
    problems.map(isK6 ? withoutGeneratedPosition : isScript ? atOptionsKey : withinFile);
  const { text } = written.value;
  const given = await readVariables(flags, text);
  if (!given.ok) return given;
  const variables = { ...written.value.variables, ...given.value };
  const read = await readScenario({ text, file: path, folder: dirname(path), variables, extrasFolder });
  if (!read.ok) {
    const formatProblem = isScript ? null : await otherToolProblem(path, decoded.value);
    return formatProblem === null ? fail(...located(read.problems)) : fail(formatProblem);
  }
  const { scenario } = read.value;
  const hasK6Group = !isScript && scenario.groups.some(({ type }) => type === 'k6');
  const environmentNotes = hasK6Group ? (await import('./script-k6.ts')).withheldVariableNotes(scenario) : (written.value.notes ?? []);
  for (const note of [...located(scenario.notes), ...environmentNotes]) err(renderNote(note));
  const hosts = flags.isLoadRemote ? [] : targetsOf(scenario).map(hostOf);
  const problems = unresolvedProblems(scenario, text, path, await unresolvedHosts(hosts));
  return problems.length > 0
    ? fail(...redactProblems(located(problems), scenario.secrets.values))
    : ok({ ...read.value, text, variables, name: basename(path) });
}
