// Generates a scenario in which every virtual user replays a recording: its requests in order, with the recorded think
// times, against the recorded hosts. Headers that all requests share are written once.

import { formatDuration } from '../../base/duration.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { slugify } from '../../base/slug.ts';
import { SCENARIO_BYTES_MAX } from '../../base/yaml/source-map.ts';
import { QUICK_MS, QUICK_USERS, quickStages } from '../quick.ts';
import { sendersOf } from './actions.ts';
import { bodyKeys } from './body.ts';
import { checksOf, outcomeKeys } from './expectations.ts';
import { contentTypeOf, meaningfulHeaders, omittedHeaderNotes, pageCookieText } from './headers.ts';
import { type ImportedScenario, importError } from './importer.ts';
import { chosenIdsOf, STORED_NAME, storedNamesOf } from './literal-values.ts';
import { IDEMPOTENCY_HEADER, type RecordedRequest, type RecordedResponse, type RequestRecording } from './recording.ts';
import { withRequestNames } from './request-names.ts';
import { createSocketSetup } from './socket-setup.ts';
import { importSocket, socketNotes } from './sockets.ts';
import { compactSteps, type ImportedStep, takeCommonHeaders, waitsForServer } from './steps.ts';
import { unsupportedRequestProblems } from './unsupported-requests.ts';
import { mostFrequent, splitRecordedUrl, targetNames, urlText } from './urls.ts';
import { ValueCorrelator } from './value-correlator.ts';
import type { Captures } from './value-origins.ts';
import { flowNode, withComment, yamlText } from './yaml-text.ts';

/** Default think time for a journey that has no recorded pauses. */
const THINK_MS = 1000;
const STEP_MS = 200;
/** Default expectation if the recording has statuses. Without it, a redirect to a login page would pass as a 200. */
const EXPECTED = { expect: '2xx', redirected: withComment(false, 'a request without endsAt fails if it is redirected') };
/** A failure ends its iteration, so in a long journey, a limit of 1 % of the requests would let every iteration fail. */
const FAILED_ITERATIONS_PERCENT_MAX = 25;
const NO_NAMES_NOTE =
  'all users submit the recorded forms: if one creates a named object, move that name to values (see "Make recorded names unique" in the manual)';

const failedPercentMax = (count: number): number => Math.min(1, Number((FAILED_ITERATIONS_PERCENT_MAX / count).toPrecision(1)));

export function journeyScenario(recording: RequestRecording): Result<ImportedScenario> {
  const problems = unsupportedRequestProblems(recording);
  if (problems.length > 0) return fail(...problems);
  const { requests } = recording;
  let count = requests.length;
  do {
    const text = journeyText({ ...recording, requests: requests.slice(0, count) });
    const bytes = Buffer.byteLength(text.text);
    if (bytes <= SCENARIO_BYTES_MAX) {
      const truncationNote = `only the first ${count} of ${requests.length} requests were imported: a scenario is limited to 1 MiB`;
      return ok({ ...text, notes: [...(count < requests.length ? [truncationNote] : []), ...text.notes], needsSource: false });
    }
    count = Math.floor((count * 0.9 * SCENARIO_BYTES_MAX) / bytes);
  } while (count > 0);
  return importError('the first request exceeds the size limit of a scenario, 1 MiB', 'remove that request', recording.sourceFile);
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
  const senders = sendersOf(requests);
  const buildSteps = (values: ValueCorrelator) => {
    const written = requests.map((request, index) => {
      const sender = senders[index] ?? { route: '', action: 'read' };
      values.begin(sender);
      const step = stepOf(request, { values, targets, mainOrigin });
      const captures: Captures = request.response === null ? new Map() : values.learn(request.response);
      values.learnCookies(request.setCookies ?? []);
      return { request, sender, action: sender.action, step, captures };
    });
    return { values, written, connections: sockets.map((socket) => importSocket(socket, values, targets)) };
  };
  // The first pass collects all sent values, and the second correlates them with the responses.
  const hasResponses = !hasRequests || requests.some(({ response }) => response !== null);
  const firstPass = buildSteps(new ValueCorrelator(variables));
  const { typedNames } = firstPass.values.sent;
  for (const stored of storedNamesOf(requests)) if (!typedNames.has(stored)) typedNames.set(stored, STORED_NAME);
  for (const [id, field] of chosenIdsOf(requests, senders)) if (!typedNames.has(id)) typedNames.set(id, field);
  const lastPass = hasResponses ? buildSteps(new ValueCorrelator(variables, firstPass.values.sent)) : firstPass;
  const { values, connections } = lastPass;
  const written = withRequestNames(lastPass.written, values.isVariable);
  for (const { request, sender, step } of written) {
    const checks = checksOf(request, sender, step);
    Object.assign(step, outcomeKeys(request, values), request.requestOptions, checks.length === 0 ? {} : { checks });
  }
  const withSetup = createSocketSetup(written, baseUrl);
  const socketGroups = connections.map(withSetup);
  const steps = written.map(({ request, step, captures }) => {
    if (request.captures !== undefined || captures.size > 0) step.captures = request.captures ?? Object.fromEntries(captures);
    // `think` is the last key of a request, matching the order of events.
    if (request.thinkMs > 0) step.think = formatDuration(request.thinkMs);
    return step;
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
    ...(requests.some(({ response }) => hasStatus(response)) ? EXPECTED : {}),
    ...(headers === undefined ? {} : { headers }),
    ...(hasPauses ? {} : { think: formatDuration(THINK_MS) }),
    requests: compactSteps(steps),
  };
  const shape = [{ ramp: '100%', over: ramp }, { hold }].map(flowNode);
  const load = { endpoints: QUICK_USERS, shape };
  const groups = socketGroups
    .map((group) => group.behavior)
    .filter((entry) => entry !== null)
    .map((entry, index) => [`sockets${index === 0 ? '' : index + 1}`, { type: 'websocket', load, behavior: entry }] as const);
  const secrets = [...values.secrets];
  const declared = { ...variables, ...Object.fromEntries(secrets.map(([name, value]) => [name, secretDeclaration(value)])) };
  const named = values.literals.section(values.literal);
  const checkCount = steps.flatMap(({ checks }) => checks ?? []).length;
  const tree = {
    name: slugify(name).slice(0, 60) || 'journey',
    ...(Object.keys(declared).length === 0 ? {} : { variables: declared }),
    ...(Object.keys(named).length === 0 ? {} : { values: named }),
    targets: Object.fromEntries([...targets].map(([origin, target]) => [target, values.literal(origin)])),
    groups: { ...(hasRequests ? { people: { type: 'http', load, behavior } } : {}), ...Object.fromEntries(groups) },
    thresholds: {
      ...(hasRequests ? { http_req_failed: `rate<${failedPercentMax(steps.length)}%`, http_req_duration: 'p(95)<2000' } : {}),
      ...(checkCount > 0 ? { checks: `rate>${100 - failedPercentMax(checkCount)}%` } : {}),
      ...(groups.length === 0 ? {} : { ws_connect_failed: 'rate<1%' }),
      ...(groups.some(([, group]) => waitsForServer(group.behavior)) ? { ws_step_failed: 'rate<1%' } : {}),
    },
  };
  const headerComment = [
    `Imported from ${sourceFile.replace(/^.*\//s, '')}: one user's journey, repeated by ${QUICK_USERS} concurrent virtual users.`,
    'For more users and a longer run: quilt-swarm run FILE --users 200 --for 10m',
  ];
  const savesForm = written.some(({ action, request }) => action === 'change' && request.response?.url !== undefined);
  const nameNotes = savesForm && Object.keys(named).length === 0 ? [NO_NAMES_NOTE] : [];
  const ownNotes = [...nameNotes, ...values.notes(), ...idempotencyNotes(requests), ...socketNotes(socketGroups)];
  const secretValues = Object.fromEntries(secrets.map(([name, value]) => [name, String(value)]));
  return { text: yamlText(tree, headerComment), notes: [...ownNotes, ...notes, ...omittedHeaderNotes(requests)], secrets: secretValues };
}

interface StepContext {
  readonly values: ValueCorrelator;
  readonly targets: ReadonlyMap<string, string>;
  readonly mainOrigin: string;
}

function stepOf(request: RecordedRequest, { values, targets, mainOrigin }: StepContext): ImportedStep {
  const { method, url, body, login, pageCookies = [] } = request;
  const address = urlText(url, values, ({ origin }) => (origin === mainOrigin ? '' : `\${targets.${targets.get(origin)}}`));
  const bodyFields = body === null ? {} : bodyKeys(body, contentTypeOf(request), values, request.isExact);
  const headers = meaningfulHeaders(request, Object.keys(bodyFields)[0]).map(([name, value]) => {
    const { origin, rest } = splitRecordedUrl(value);
    const target = /^(origin|referer)$/i.test(name) ? targets.get(origin) : undefined;
    return [
      name,
      target === undefined ? values.writeHeader(name.toLowerCase(), value) : `\${targets.${target}}${values.writeText(rest)}`,
    ] as const;
  });
  if (pageCookies.length > 0) {
    const preexisting = headers.flatMap(([name, value]) => (name === 'cookie' ? value : []));
    headers.push(['cookie', [...preexisting, pageCookieText(pageCookies, values)].join('; ')]);
  }
  // With an empty password, the user name is an API key.
  const user = login?.password === '' ? values.write(login.user, { in: 'form', name: 'api_key' }) : values.literal(login?.user ?? '');
  const password = login === undefined ? '' : values.write(login.password, { in: 'form', name: 'password' });
  return {
    // A GET with a body needs an explicit method.
    ...(method === 'GET' && body === null ? {} : { method }),
    url: address,
    ...(login === undefined ? {} : { auth: { [login.kind]: { user, password } } }),
    ...(headers.length === 0 ? {} : { headers: Object.fromEntries(headers) }),
    ...bodyFields,
  };
}

const hasStatus = (response: RecordedResponse | null): boolean => response !== null && response.status > 0;

function idempotencyNotes(requests: readonly RecordedRequest[]): string[] {
  const name = requests.flatMap(({ headers, isExact }) => (isExact ? [] : headers)).find(([name]) => IDEMPOTENCY_HEADER.test(name))?.[0];
  return name === undefined
    ? []
    : [`not imported: ${name}, because the server would process the request once and then only replay its response`];
}

/** A secret has no default, so that its value is not in the scenario. */
const secretDeclaration = (value: string | number) => flowNode({ secret: true, ...(typeof value === 'number' ? { type: 'number' } : {}) });
