// Imports curl commands, as typed or as produced by a browser's "Copy as cURL" for any shell. A sequence of commands
// becomes a journey. Options for terminal output (-s, -o) are ignored.

import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { stemOf } from '../../base/slug.ts';
import { escapeReferences } from '../../plan/template.ts';
import { cmdCommands, isForCmd } from './cmd-commands.ts';
import { curlAt } from './curl-options.ts';
import { type ImportedCommand, importedCommands } from './curl-requests.ts';
import { type ImportedScenario, type Importer, type ImportSource, importError } from './importer.ts';
import { journeyScenario } from './journey.ts';
import type { RecordedRequest, RequestRecording } from './recording.ts';
import { type ShellCapture, type ShellScript, shellCommands } from './shell-commands.ts';
import { withComment } from './yaml-text.ts';

/** curl may follow a prompt, a variable assignment, a path or sudo. */
const CURL = /(?:^|[\s;&|(/\\])curl(?:\.exe)?\s/;
/** Firefox escapes & as ^& for every shell, in case it is cmd.exe. */
const isByFirefox = (text: string): boolean => / Firefox\/\d/.test(text) && !/[^^]&/.test(text.replaceAll(' && ', ''));

export const curl: Importer = {
  about: 'curl commands',
  recognizes: ({ text }) => CURL.test(text.slice(0, 100_000)) || /Invoke-(WebRequest|RestMethod)/.test(text.slice(0, 10_000)),
  read,
};

function read({ name, text }: ImportSource): Result<ImportedScenario> {
  if (/Invoke-(WebRequest|RestMethod)/.test(text))
    return importError('is a PowerShell command', 'use "Copy as cURL" in the browser instead', name);
  const script = scriptOf(text);
  if (!script.ok) return fail(...script.problems.map((problem) => ({ ...problem, file: name })));
  const commands: ImportedCommand[] = [];
  const captureByRequest = new Map<RecordedRequest, ShellCapture>();
  const hasCookieJar = script.value.commands.flat().some((word) => /^(-[sSLkv]*c|--cookie-jar)/.test(word));
  for (const words of script.value.commands) {
    const curlIndex = curlAt(words);
    // Other commands only process the responses: jq, echo, sleep.
    if (curlIndex === null) continue;
    const read = importedCommands(words.slice(curlIndex + 1), hasCookieJar);
    if (!read.ok) return fail(...read.problems.map((problem): Problem => ({ ...problem, code: 'QUILT_IMPORT', file: name })));
    commands.push(...read.value);
    const capture = script.value.captures.get(words);
    const lastRequest = read.value.at(-1)?.requests.at(-1);
    if (capture !== undefined && lastRequest !== undefined) captureByRequest.set(lastRequest, capture);
  }
  const notes = commands.flatMap((command) => command.notes);
  const sent = JSON.stringify(commands);
  const requests = commands
    .flatMap((command) => command.requests)
    .map((request) => {
      const [name, captureSpec] = captureByRequest.get(request) ?? [];
      // Many scripts store a response without sending it again.
      if (name === undefined || !sent.includes(`\${captured.${name}}`)) return request;
      if (captureSpec === null)
        notes.push(`${name} is the whole response of ${request.url}: specify the part that your script uses under captures`);
      return { ...request, captures: { [name]: captureSpec ?? { text: true } } };
    });
  if (requests.length === 0) return importError('has no curl command with a URL', "use the form curl 'https://...'", name);
  const { unset } = script.value;
  if (unset.length > 0) notes.unshift(`$${unset.join(', $')} from your shell: pass -e ${unset[0]}=..., or set a value under variables`);
  const placeholders = JSON.stringify(requests.map(({ url, headers }) => [url, headers])).match(/\{\{[\w.-]+\}\}/g) ?? [];
  if (placeholders.length > 0)
    notes.unshift(`${[...new Set(placeholders)].join(', ')}: fill in the values, which are defined only in Postman or Insomnia`);
  const shared = sharedOptionsOf(commands);
  notes.push(...shared.notes);
  const host = /^https?:\/\/([^/:]+)/.exec(requests[0]?.url ?? '')?.[1] ?? 'curl';
  return journeyScenario({
    name: name === 'standard input' ? host : stemOf(name),
    sourceFile: name,
    ...hoistSharedOptions(requests, shared.options),
    notes: [...new Set(notes)],
    variables: Object.fromEntries(unset.map((item) => [item, ''])),
  });
}

/** Behavior keys, with the curl options that set them. */
const CONNECTION_OPTIONS = { http2: '--http2', insecureTls: '-k', tls: '--cert, --cacert', proxy: '--proxy' } as const;

/** All requests of a journey share the connection settings and the redirect policy. */
function sharedOptionsOf(commands: readonly ImportedCommand[]): Pick<RequestRecording, 'options' | 'notes'> {
  const options = Object.assign({}, ...commands.map((command) => command.options));
  const differs = (select: (command: ImportedCommand) => unknown): boolean =>
    new Set(commands.map((item) => JSON.stringify(select(item)))).size > 1;
  const mixed = [
    ...Object.entries(CONNECTION_OPTIONS).flatMap(([key, flagText]) => (differs((command) => command.options[key]) ? [flagText] : [])),
    ...(differs(({ followsRedirects }) => followsRedirects) ? ['-L'] : []),
  ];
  // Without -L, curl does not follow redirects.
  if (!commands.some(({ followsRedirects }) => followsRedirects))
    options.redirects = withComment(0, 'redirects are not followed, as in curl without -L');
  return { options, notes: mixed.length === 0 ? [] : [`${mixed.join(', ')}: used in only some commands, but applied to all requests`] };
}

const EXPECTED = withComment('2xx', 'a redirect, for example to a login page, counts as a failure');
/** Moves options that all requests share to the behavior. */
function hoistSharedOptions(
  requests: readonly RecordedRequest[],
  options: RequestRecording['options'],
): Pick<RequestRecording, 'requests' | 'options'> {
  const limitsOf = ({ requestOptions: { expect: _, ...limits } = {} }: RecordedRequest) => limits;
  const hasSameOptions = new Set(requests.map((request) => JSON.stringify(limitsOf(request)))).size === 1;
  const isFollowing = options.redirects === undefined;
  return {
    requests: requests.map((request) => ({
      ...request,
      requestOptions: {
        ...(hasSameOptions ? {} : limitsOf(request)),
        ...(isFollowing || request.requestOptions?.expect === '2xx' ? {} : { expect: request.requestOptions?.expect }),
      },
    })),
    options: { ...options, ...(hasSameOptions ? requests.map(limitsOf)[0] : {}), ...(isFollowing ? {} : { expect: EXPECTED }) },
  };
}

function scriptOf(text: string): Result<ShellScript> {
  if (!isForCmd(text)) return shellCommands(isByFirefox(text) ? text.replace(/\^([&|])/g, '$1') : text);
  const commands = cmdCommands(text).map((words) => words.map(escapeReferences));
  return ok({ commands, unset: [], captures: new Map() });
}
