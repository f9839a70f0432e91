// Imports a HAR file, as saved by browsers and proxies, as the journey of one user. Entries are parsed one at a time,
// so a file of hundreds of megabytes needs little more memory than its text. The other har-*.ts files select the
// entries and handle redirects, polling sessions, think times and preexisting cookies.

import { fail, ok, type Result } from '../../base/errors.ts';
import { stemOf } from '../../base/slug.ts';
import { classifyCookies, cookiesOf, splitCookie } from './har-cookies.ts';
import { bodyTextOf, type HarEntry, isResponseLost, isStaticAsset, parseHarEntry, responseOf } from './har-entry.ts';
import { collapseRedirects } from './har-redirects.ts';
import { selectHarEntries } from './har-selection.ts';
import { collapseSessions } from './har-sessions.ts';
import { thinkTimes } from './har-times.ts';
import { formatShortList, type ImportedScenario, type Importer, type ImportOptions, type ImportSource, importError } from './importer.ts';
import { journeyScenario } from './journey.ts';
import { isNestedDeeper, itemsAt } from './json-list.ts';
import type { RecordedRequest } from './recording.ts';
import { isSelfContained } from './sockets.ts';
import { splitRecordedUrl } from './urls.ts';

/** Walking deeper JSON would overflow the stack. The manual states this limit. */
const DEPTH_MAX = 256;

export const har: Importer = {
  about: 'a HAR file',
  recognizes: ({ name, text }) => /^\ufeff?\s*\{\s*"log"\s*:/.test(text) || /\.har$/i.test(name),
  read(source, options) {
    const recording = parseHar(source.text);
    if (recording.ok) return scenarioOf(source, recording.value, options);
    return fail(...recording.problems.map((problem) => ({ ...problem, file: source.name })));
  },
};

interface HarRecording {
  /** Sorted by start time. */
  readonly entries: readonly HarEntry[];
  readonly notes: readonly string[];
}

function tooDeep(request: string, file?: string): ReturnType<typeof fail> {
  const message = `${request} has JSON that is nested more than ${DEPTH_MAX} levels deep`;
  return importError(message, 'remove that request from the recording', file);
}

const isTooDeep = (entry: HarEntry): boolean =>
  [bodyTextOf(entry), responseOf(entry).text, ...entry.messages.map(({ text }) => text)].some((text) => isNestedDeeper(text, DEPTH_MAX));

function parseHar(text: string): Result<HarRecording> {
  const saveAgainHint = "save it again from the browser's network panel";
  const items = itemsAt(text.replace(/^\ufeff/, ''), ['log', 'entries']);
  if (items === null) return importError('is not a HAR file: it has no log.entries', saveAgainHint);
  const entries: HarEntry[] = [];
  let isTruncated = false;
  for (const item of items) {
    if (item === null) {
      isTruncated = true;
      break;
    }
    if (isNestedDeeper(item, DEPTH_MAX)) return tooDeep(`request number ${entries.length + 1}`);
    const entry = parseHarEntry(item);
    if (entry === null) return importError(`request number ${entries.length + 1} cannot be parsed`, saveAgainHint);
    // Drop the bodies of static assets, which make up most of a large file and are only counted.
    entries.push(isStaticAsset(entry) ? { ...entry, content: { text: '', encoding: '' } } : entry);
  }
  if (entries.length === 0 && isTruncated) return importError('is truncated within its first request', saveAgainHint);
  if (entries.length === 0) return importError('contains no requests', 'open the network panel first, then load the page, then save');
  const notes = isTruncated ? [`the file is truncated after ${entries.length} complete requests`] : [];
  // Some tools write the entries in order of completion.
  return ok({ entries: collapseSessions(entries.toSorted((left, right) => left.startMs - right.startMs)), notes });
}

function scenarioOf({ name, text }: ImportSource, recording: HarRecording, { keep = [] }: ImportOptions): Result<ImportedScenario> {
  const selection = selectHarEntries(recording.entries, keep);
  if (selection.entries.length === 0 && !selection.sockets.some(isSelfContained)) {
    const hint = selection.notes.length === 0 ? 'record a visit to your own service' : selection.notes.join('; ');
    return importError('has no requests that a load test would make', hint, name);
  }
  const deep = [...selection.entries, ...selection.sockets].find(isTooDeep);
  if (deep !== undefined) return tooDeep(labelOf(deep), name);
  const { entries: hops, preexisting: cookie } = classifyCookies(selection.entries);
  const entries = collapseRedirects(hops);
  const pageCookieNames = new Set(hops.flatMap(({ pageCookies = [] }) => pageCookies.map((each) => splitCookie(each)[0])));
  for (const each of hops.flatMap(({ setCookies }) => setCookies)) pageCookieNames.delete(splitCookie(each)[0]);
  const sockets = selection.sockets.map((socket) => ({
    ...socket,
    pageCookies: cookiesOf(socket).filter((each) => pageCookieNames.has(splitCookie(each)[0])),
  }));
  const thinkTimesMs = thinkTimes(entries, recording.entries);
  const requests = entries.map((entry, index): RecordedRequest => {
    const headers = entry.headers.filter(([field]) => field.toLowerCase() !== 'cookie');
    return {
      method: entry.method,
      url: entry.url,
      headers: cookie === '' ? headers : [...headers, ['cookie', cookie]],
      body: entry.body,
      response: responseOf(entry),
      thinkMs: thinkTimesMs[index] ?? 0,
      startMs: entry.startMs,
      cookies: cookiesOf(entry),
      pageCookies: entry.pageCookies,
      setCookies: entry.setCookies,
    };
  });
  const hasCookies = selection.entries.some((entry) => entry.hasCookies);
  // By default, Chromium removes cookies and credentials from an export.
  const isSanitized = !hasCookies && /"name"\s*:\s*"WebInspector"/.test(text.slice(0, 1000)) && !requests.some(hasLogin);
  const options = entries.some(({ isHttp2, url }) => isHttp2 && url.startsWith('https:')) ? { http2: true } : {};
  const notes = [...recording.notes, ...missingDataNotes(entries, { cookie, isSanitized }), ...selection.notes];
  return journeyScenario({
    name: stemOf(name),
    sourceFile: name,
    requests,
    sockets,
    redirectOrigins: hops.map(({ url }) => splitRecordedUrl(url).origin),
    options,
    notes,
  });
}

/** Returns notes on data that the scenario needs but the recording lacks. */
function missingDataNotes(entries: readonly HarEntry[], { cookie, isSanitized }: { cookie: string; isSanitized: boolean }): string[] {
  const parts = entries.flatMap(({ body }) => (body !== null && 'parts' in body ? body.parts : []));
  // A file field that was left empty has the file name ''.
  const uploads = new Map(parts.flatMap(({ name, file, text }) => (file && isContentLost(text) ? [[file, name]] : [])));
  const [files, fields] = [[...uploads.keys()], [...uploads].map(([file, name]) => `${name}: { file: './${file}' }`)];
  const bodiless = entries.filter((entry) => entry.body === null && entry.hasBody);
  const unanswered = entries.filter((entry) => entry.method === 'POST' && isResponseLost(entry));
  const labels = (listed: readonly HarEntry[]): string => formatShortList(listed.map(labelOf));
  const notes = [
    unanswered.length > 0 &&
      `the recording lacks the response to ${labels(unanswered)}: check with run --once that later requests use its IDs`,
    cookie !== '' && 'the recording starts logged in, and its cookies will expire: record again, starting with the login',
    isSanitized &&
      'the recording has no Authorization headers: if your service needs them, export the HAR from Chromium with sensitive data',
    files.length > 0 &&
      `the recording lacks the uploaded files: put ${formatShortList(files)} next to the scenario, and add ${formatShortList(fields)} under multipart`,
    bodiless.length > 0 && `the recording lacks the body of ${labels(bodiless)}: add it under multipart, form or json`,
  ];
  return notes.filter((note) => note !== false);
}

const labelOf = ({ method, url }: HarEntry): string => `${method} ${URL.parse(url)?.pathname}`;

const hasLogin = ({ headers }: RecordedRequest): boolean => headers.some(([name]) => name.toLowerCase() === 'authorization');

/** Binary data does not survive in JSON text. */
const isContentLost = (text: string): boolean => text === '' || text.includes('\ufffd');
