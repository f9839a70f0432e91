// Converts a curl command to the requests of a recording. The files that it names become paths next to the scenario.

import { fail, ok, type Result } from '../../base/errors.ts';
import { decodeOrKeep } from '../../base/percent-decode.ts';
import type { CurlBody } from './curl-body.ts';
import { type CurlCommand, expectedStatusesOf, readCurl, TLS_FILE_KEYS } from './curl-command.ts';
import { splitCurlCommand } from './curl-options.ts';
import type { RecordedBody, RecordedRequest } from './recording.ts';

export interface ImportedCommand extends Pick<CurlCommand, 'options' | 'followsRedirects' | 'notes'> {
  readonly requests: readonly RecordedRequest[];
}

/** The file name that replaces standard input. */
const STDIN_FILE = './body.txt';

/** Returns the scenario-relative path for a file of the user, and adds a note about it. */
function scenarioPathOf(path: string, notes: string[]): string {
  if (path === '-') {
    notes.push(`data from standard input (@-) cannot be imported: save it as ${STDIN_FILE.slice(2)} next to the scenario`);
    return STDIN_FILE;
  }
  const isOutsideFolder = /^([/~]|[A-Za-z]:|[\w-]+:\/\/)/.test(path);
  const localPath = isOutsideFolder ? path.replace(/^.*[/\\]/s, '') : path.replace(/^\.\//, '');
  notes.push(isOutsideFolder ? `copy ${path} next to the scenario` : `${localPath} must be next to the scenario`);
  return localPath.startsWith('../') ? localPath : `./${localPath}`;
}

function recordedBodyOf(body: CurlBody | null, notes: string[]): RecordedBody | null {
  if (body === null || 'text' in body) return body;
  if ('path' in body) return { path: scenarioPathOf(body.path, notes) };
  if ('bytes' in body) return { text: Buffer.from(body.bytes).toString() };
  return { parts: body.parts.map((part) => (part.path === undefined ? part : { ...part, path: scenarioPathOf(part.path, notes) })) };
}

function importedCommand(command: CurlCommand): ImportedCommand {
  const { method = 'GET', headers, followsRedirects } = command;
  const notes = [...command.notes];
  if (command.hasUrlPattern) notes.push('curl expands {a,b} and [1-9] in a URL to several URLs; the scenario uses them literally');
  const tls = { ...command.tls };
  for (const key of TLS_FILE_KEYS) if (tls[key] !== undefined) tls[key] = scenarioPathOf(tls[key], notes);
  const body = recordedBodyOf(command.body, notes);
  const { timeoutMs, ...limits } = command.limits;
  const requestOptions = { ...(timeoutMs && { timeout: `${timeoutMs / 1000}s` }), ...limits, expect: expectedStatusesOf(command) };
  const requests = command.urls.map((written): RecordedRequest => {
    const [, scheme = '', user, password = '', rest = ''] = /^(\w+:\/\/)(?:([^/?#@:]*)(?::([^/?#@]*))?@)?(.*)$/s.exec(written) ?? [];
    const loginInUrl =
      user === undefined ? undefined : ({ kind: 'basic', user: decodeOrKeep(user), password: decodeOrKeep(password) } as const);
    const login = command.login ?? loginInUrl;
    return { method, url: scheme + rest, headers, isExact: true, body, response: null, thinkMs: 0, requestOptions, login };
  });
  return { requests, options: { ...command.options, ...(Object.keys(tls).length > 0 && { tls }) }, followsRedirects, notes };
}

function targetHint(url: string): string {
  if (url.includes('${vars.')) return 'define the variable on an earlier line: HOST=example.com';
  if (url.includes('{{')) return 'replace {{...}} with its value, which is defined only in Postman or Insomnia';
  return 'only http and https URLs can be imported';
}

/** `words` holds the words after `curl`, as scenario text. */
export function importedCommands(words: readonly string[], hasCookieJar: boolean): Result<ImportedCommand[]> {
  const split = splitCurlCommand(words);
  if (!split.ok) return split;
  const commands: ImportedCommand[] = [];
  for (const curlArguments of split.value.filter((each) => each.some(({ name }) => name === 'url'))) {
    const command = readCurl(curlArguments, { hasTemplates: true, hasCookieJar }, true);
    if (!command.ok) return command;
    commands.push(importedCommand(command.value));
  }
  const { url } = commands.flatMap(({ requests }) => requests).find((request) => !/^https?:\/\/[^/?#$\s{]+/i.test(request.url)) ?? {};
  if (url === undefined) return ok(commands);
  return fail({ code: 'QUILT_IMPORT', message: `cannot determine the target of this URL: ${url.slice(0, 100)}`, hint: targetHint(url) });
}
