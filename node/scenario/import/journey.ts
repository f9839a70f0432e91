// Generates a scenario in which every virtual user replays a recording: its requests in order, with the recorded think
// times, against the recorded hosts. Headers that all requests share are written once.

import { formatDuration } from '../../base/duration.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { parseJson } from '../../base/json-path.ts';
import { slugify } from '../../base/slug.ts';
import { SCENARIO_BYTES_MAX } from '../../base/yaml/source-map.ts';
import { QUICK_MS, QUICK_USERS, quickStages } from '../quick.ts';
import { bodyKeys } from './body.ts';
import { contentTypeOf, IDEMPOTENCY_HEADER, meaningfulHeaders, omittedHeaderNotes } from './headers.ts';
import type { ImportedScenario } from './importer.ts';
import { rpcOperationOf } from './operations.ts';
import type { RecordedRequest, RecordedResponse, RecordedSocket, RequestRecording } from './recording.ts';
import { socketBehavior } from './sockets.ts';
import { compactSteps, type ImportedStep, takeCommonHeaders } from './steps.ts';
import { importedRequestName, splitRecordedUrl, targetNames, urlText } from './urls.ts';
import { ValueCorrelator } from './value-correlator.ts';
import { flowNode, withComment, yamlText } from './yaml-text.ts';

/** Default think time for a journey that has no recorded pauses. */
const THINK_MS = 1000;
const STEP_MS = 200;
/** Default expectation if the recording has statuses. Without it, a redirect to a login page would pass as a 200. */
const EXPECTED = withComment('2xx', 'a redirect that was not in the recording counts as a failure');

export function journeyScenario(recording: RequestRecording): Result<ImportedScenario> {
  const { requests } = recording;
  let count = requests.length;
  do {
    const text = journeyText({ ...recording, requests: requests.slice(0, count) });
    if (text.text.length <= SCENARIO_BYTES_MAX) {
      const truncationNote = `only the first ${count} of ${requests.length} requests were imported: a scenario is limited to 1 MiB`;
      return ok({ ...text, notes: [...(count < requests.length ? [truncationNote] : []), ...text.notes], needsSource: false });
    }
    count = Math.floor((count * 0.9 * SCENARIO_BYTES_MAX) / text.text.length);
  } while (count > 0);
  return fail({
    code: 'QUILT_IMPORT',
    file: recording.sourceFile,
    message: 'the first request exceeds the size limit of a scenario, 1 MiB',
    hint: 'remove that request',
  });
}

function journeyText({
  name,
  sourceFile,
  requests,
  options,
  notes,
  variables,
  redirectOrigins = [],
  sockets = [],
}: RequestRecording): Omit<ImportedScenario, 'needsSource'> {
  const hasRequests = requests.length > 0;
  const origins = (hasRequests ? requests : sockets).map(({ url }) => splitRecordedUrl(url.replace(/^ws/i, 'http')).origin);
  const targets = targetNames([...origins, ...redirectOrigins]);
  const mainOrigin = mostFrequent(origins);
  const baseUrl = `\${targets.${targets.get(mainOrigin)}}`;
  const buildSteps = (values: ValueCorrelator) => {
    const steps = requests.map((request, index) => {
      const step = stepOf(request, { values, targets, mainOrigin });
      if (request.response !== null) values.learn(index, request.url, request.response);
      return step;
    });
    return { values, steps, behaviors: sockets.map((socket) => socketBehavior(socket, { values, requests, steps, targets, baseUrl })) };
  };
  // Two passes: the first collects all sent values, and the second correlates them with the responses.
  const { sent } = buildSteps(new ValueCorrelator(variables)).values;
  const { values, steps, behaviors } = buildSteps(new ValueCorrelator(variables, sent));
  steps.forEach((step, index) => {
    const captures = requests[index]?.captures ?? values.capturesOf(index);
    if (captures !== undefined) step.captures = captures;
    // `think` is the last key of a request, matching the order of events.
    const { thinkMs } = requests[index] as RecordedRequest;
    if (thinkMs > 0) step.think = formatDuration(thinkMs);
  });
  const hasPauses = requests.some(({ thinkMs }) => thinkMs > 0);
  const lengthMs = requests.reduce((sum, { thinkMs }) => sum + STEP_MS + (hasPauses ? thinkMs : THINK_MS), 0);
  const { ramp, hold } = quickStages(Math.max(QUICK_MS, Math.ceil((2 * lengthMs) / 10_000) * 10_000));
  const headers = takeCommonHeaders(steps);
  const behavior = {
    baseUrl,
    cookies: true,
    ...options,
    ...(typeof options.proxy === 'string' ? { proxy: values.withoutCredentials(options.proxy) } : {}),
    ...(requests.some(({ response }) => hasStatus(response)) ? { expect: EXPECTED } : {}),
    ...(headers === undefined ? {} : { headers }),
    ...(hasPauses ? {} : { think: formatDuration(THINK_MS) }),
    requests: compactSteps(steps),
  };
  const shape = [{ ramp: '100%', over: ramp }, { hold }].map(flowNode);
  const load = { endpoints: QUICK_USERS, shape };
  const groups = behaviors
    .filter((entry) => entry !== null)
    .map((entry, index) => [`sockets${index === 0 ? '' : index + 1}`, { type: 'websocket', load, behavior: entry }] as const);
  const secrets = [...values.secrets];
  const declared = { ...variables, ...Object.fromEntries(secrets.map(([name, value]) => [name, secretDeclaration(value)])) };
  const tree = {
    name: slugify(name).slice(0, 60) || 'journey',
    ...(Object.keys(declared).length === 0 ? {} : { variables: declared }),
    targets: Object.fromEntries([...targets].map(([origin, target]) => [target, values.literal(origin)])),
    groups: { ...(hasRequests ? { people: { type: 'http', load, behavior } } : {}), ...Object.fromEntries(groups) },
    thresholds: {
      ...(hasRequests ? { http_req_failed: 'rate<1%', http_req_duration: 'p(95)<2000' } : {}),
      ...(steps.some(({ checks }) => checks !== undefined) ? { checks: 'rate>99%' } : {}),
      ...(groups.length === 0 ? {} : { ws_connect_failed: 'rate<1%' }),
    },
  };
  const headerComment = [
    `Imported from ${sourceFile.replace(/^.*\//s, '')}: one user's journey, repeated by ${QUICK_USERS} concurrent virtual users.`,
    'For more users and a longer run: quilt-swarm run FILE --users 200 --for 10m',
  ];
  const ownNotes = [...idempotencyNotes(requests), ...socketNotes(sockets, behaviors)];
  const secretValues = Object.fromEntries(secrets.map(([name, value]) => [name, String(value)]));
  return { text: yamlText(tree, headerComment), notes: [...ownNotes, ...notes, ...omittedHeaderNotes(requests)], secrets: secretValues };
}

function mostFrequent(texts: readonly string[]): string {
  const counted = [...Map.groupBy(texts, (text) => text)].map(([text, occurrences]) => ({ text, count: occurrences.length }));
  return counted.reduce((best, entry) => (entry.count > best.count ? entry : best), { text: '', count: 0 }).text;
}

interface StepContext {
  readonly values: ValueCorrelator;
  readonly targets: ReadonlyMap<string, string>;
  readonly mainOrigin: string;
}

function stepOf(request: RecordedRequest, { values, targets, mainOrigin }: StepContext): ImportedStep {
  const { method, url, body, response, login, requestOptions } = request;
  const address = urlText(url, values, ({ origin }) => (origin === mainOrigin ? '' : `\${targets.${targets.get(origin)}}`));
  const bodyFields = body === null ? {} : bodyKeys(body, contentTypeOf(request), values);
  const headers = meaningfulHeaders(request, Object.keys(bodyFields)[0]).map(([name, value]) => {
    const { origin, rest } = splitRecordedUrl(value);
    const target = name === 'origin' || name === 'referer' ? targets.get(origin) : undefined;
    return [
      name,
      target === undefined ? values.writeHeader(name, value) : `\${targets.${target}}${values.withoutCredentials(rest)}`,
    ] as const;
  });
  const operation = rpcOperationOf(bodyFields.json);
  const name = importedRequestName(method, address, url, operation?.name);
  const expected = response === null ? undefined : expectedOf(response.status, request.isFollowed === true);
  // With an empty password, the user name is an API key.
  const user = login?.password === '' ? values.write(login.user, { in: 'form', name: 'api_key' }) : values.literal(login?.user ?? '');
  const password = login === undefined ? '' : values.write(login.password, { in: 'form', name: 'password' });
  return {
    ...(name === undefined ? {} : { name }),
    // A GET with a body needs an explicit method.
    ...(method === 'GET' && body === null ? {} : { method }),
    url: address,
    ...(login === undefined ? {} : { auth: { [login.kind]: { user, password } } }),
    ...(headers.length === 0 ? {} : { headers: Object.fromEntries(headers) }),
    ...bodyFields,
    ...(expected === undefined ? {} : { expect: expected }),
    ...requestOptions,
    ...(operation === undefined || hasErrors(response, operation.errors)
      ? {}
      : { checks: [flowNode({ name: 'no errors', json: `$.${operation.errors}`, exists: false })] }),
  };
}

const hasStatus = (response: RecordedResponse | null): boolean => response !== null && response.status > 0;

/** Returns the expected statuses, which include the recorded one. Returns undefined for a plain success. */
function expectedOf(status: number, isFollowed: boolean): string | undefined {
  if (status >= 300 && status < 400) return status === 304 ? '2xx, 304' : '3xx';
  const extraStatuses = [...(isFollowed ? ['3xx'] : []), ...(status >= 400 ? [status] : [])];
  return extraStatuses.length === 0 ? undefined : ['2xx', ...extraStatuses].join(', ');
}

function hasErrors(response: RecordedResponse | null, member: string): boolean {
  const json = response === null ? undefined : parseJson(response.text);
  return typeof json === 'object' && json !== null && Object.hasOwn(json, member);
}

function socketNotes(sockets: readonly RecordedSocket[], behaviors: readonly (ImportedStep | null)[]): string[] {
  const skippedUrls = sockets.filter((_, index) => behaviors[index] === null).map(({ url }) => url.replace(/\?.*/s, ''));
  return [
    ...(skippedUrls.length < sockets.length
      ? ['each WebSocket is a separate group: add what it does after its opening messages (send, replies)']
      : []),
    ...new Set(sockets.flatMap(({ notes = [] }, index) => (behaviors[index] === null ? [] : notes))),
    ...(skippedUrls.length > 0
      ? [`not imported: WebSocket ${skippedUrls.join(', ')}; create a scenario for it with quilt-swarm new URL`]
      : []),
  ];
}

function idempotencyNotes(requests: readonly RecordedRequest[]): string[] {
  const name = requests.flatMap(({ headers }) => headers).find(([name]) => IDEMPOTENCY_HEADER.test(name))?.[0];
  return name === undefined
    ? []
    : [`not imported: ${name}, because the server would process the request once and then only replay its response`];
}

/** A secret has no default, so that its value is not in the scenario. */
const secretDeclaration = (value: string | number) => flowNode({ secret: true, ...(typeof value === 'number' ? { type: 'number' } : {}) });
