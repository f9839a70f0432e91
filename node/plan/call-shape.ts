// One HTTP call as a scenario writes it, wherever it stands: the requests of a journey, the calls before and after a
// participant's life, the making and removing of meetings. All of them know the same keys; what a place leaves to its
// own custom (method, statuses, timeout) it overrides when it builds its shape from `callFields`, and `judgeCall` holds
// the whole to what no single key can say.
//
// A key of a later release has no default: plans are compared by what the shapes make of a scenario, and nodes of all
// releases must make the same of the same one.

import { z } from 'zod';
import {
  durationShape,
  headerNameShape,
  headersShape,
  jsonPathShape,
  jsonShape,
  nameShape,
  regexShape,
  statusesShape,
  thinkShape,
} from './option-shapes.ts';

const CHECK_KINDS = ['status', 'header', 'json', 'bodyContains', 'bodyMatches', 'durationBelow'] as const;
const COMPARISONS = ['equals', 'contains', 'matches', 'exists'] as const;

const kindsOf = (written: object, kinds: readonly string[]): string[] => kinds.filter((kind) => kind in written);

/** One thing that must be true of an answer. */
export const checkShape = z
  .strictObject({
    name: z.string().max(80).optional().describe('Tag `check` of its samples; default: what it says.'),
    status: statusesShape.optional(),
    header: headerNameShape.optional().describe('This header, as said by equals, contains, matches or exists.'),
    json: jsonPathShape.optional().describe('The value there, as said by equals, contains, matches or exists.'),
    bodyContains: z.string().min(1).optional(),
    bodyMatches: regexShape.optional(),
    durationBelow: durationShape.optional(),
    equals: jsonShape.optional(),
    contains: z.string().optional(),
    matches: regexShape.optional(),
    exists: z.boolean().optional(),
  })
  .refine((check) => kindsOf(check, CHECK_KINDS).length === 1, { message: `a check needs exactly one of: ${CHECK_KINDS.join(', ')}` })
  .refine((check) => 'header' in check || 'json' in check || kindsOf(check, COMPARISONS).length === 0, {
    message: 'equals, contains, matches and exists belong to header or json',
  });

const PLACES = ['json', 'header', 'regex', 'text'] as const;

const isMatchedHeader = (capture: object): boolean => kindsOf(capture, PLACES).length === 2 && 'header' in capture && 'regex' in capture;

/** Where a value is in an answer. */
export const captureShape = z.union([
  jsonPathShape.describe('Short for {json: ...}.'),
  z
    .strictObject({
      json: jsonPathShape.optional(),
      header: headerNameShape.optional(),
      regex: regexShape.optional().describe('Over the body, or over `header`: the first group, or the whole match.'),
      text: z.literal(true).optional().describe('The whole body.'),
      where: z
        .record(z.string().min(1), z.union([z.string(), z.number(), z.boolean(), z.null()]))
        .optional()
        .describe('Of the list at `json`, the items of which all this holds: `status: open`, `owner.id: ${data.id}`.'),
      pick: z.enum(['first', 'last', 'random']).optional().describe('Which item of the list, or match of the regex. Default: first.'),
      value: jsonPathShape.optional().describe('What to keep of the item: $.id. Default: all of it.'),
      optional: z.boolean().optional().describe('Nothing there is no failure: the last page has no next one.'),
    })
    .refine((capture) => kindsOf(capture, PLACES).length === 1 || isMatchedHeader(capture), {
      message: 'a capture needs exactly one of: json, header, regex, text; or header with a regex for it',
    })
    .refine((capture) => 'json' in capture || kindsOf(capture, ['where', 'value']).length === 0, {
      message: 'where and value belong to json: they speak of the items of a list',
    })
    .refine((capture) => 'json' in capture || 'regex' in capture || !('pick' in capture), {
      message: 'pick belongs to json or regex',
    }),
]);

const capturesShape = z.record(nameShape, captureShape);

export const methodShape = z
  .string()
  .regex(/^[A-Za-z]{1,20}$/, 'must be a method such as POST')
  .toUpperCase();

/** Where nothing is put before it. */
export const wholeUrlShape = z
  .string()
  .min(1)
  .refine((url) => !url.startsWith('/'), { message: 'must be a whole URL here, such as ${targets.NAME}/path' })
  .describe('May hold ${...}.');

/** Files of the scenario are written ./like/this: they travel with it. */
const fileShape = z.string().regex(/^\.{1,2}\/./, 'expected ./file, relative to the scenario');

/** Fields of a query or a form; a list is the same field several times. */
const formShape = z.record(z.string(), z.union([z.string(), z.array(z.string()).max(100)]));

const partShape = z.union([
  z.string(),
  z.strictObject({
    file: fileShape,
    name: z.string().min(1).optional().describe('Told as its name; default: its own. May hold ${...}.'),
    type: z.string().min(1).optional().describe('Content type; default: by its ending.'),
  }),
  z.strictObject({
    text: z.string(),
    type: z.string().min(1).describe('Content type of the part.'),
    name: z.string().min(1).optional().describe('Told as its name, as if it were a file. May hold ${...}.'),
  }),
]);

const loginShape = z.strictObject({ user: z.string(), password: z.string() });

/** Who somebody is. Texts may hold ${...}. */
export const authShape = z
  .strictObject({
    basic: loginShape.optional(),
    bearer: z.string().min(1).optional().describe('A token: ${captured.token}.'),
    digest: loginShape.optional().describe('Answers the challenge of a 401, and sends credentials unasked from then on.'),
  })
  .refine((auth) => Object.keys(auth).length === 1, { message: 'auth needs exactly one of: basic, bearer, digest' });

/** How connections to a target are made, for all who hold some. */
export const linkFields = {
  insecureTls: z.boolean().optional().describe('Accept any certificate.'),
  tls: z
    .strictObject({
      ca: fileShape.optional().describe('Certificates (PEM) that are trusted besides those of the system.'),
      cert: fileShape.optional().describe('Client certificate with its chain (PEM).'),
      key: fileShape.optional().describe('Its private key (PEM).'),
      pfx: fileShape.optional().describe('Both in one file (PKCS #12), instead of cert and key.'),
      passphrase: z.string().optional().describe('Of the key or the pfx file.'),
      serverName: z.string().min(1).optional().describe('Asked for (SNI) and checked instead of the host in the URL.'),
    })
    .refine((tls) => 'cert' in tls === 'key' in tls, { message: 'cert and key belong together' })
    .refine((tls) => !('pfx' in tls && 'cert' in tls), { message: 'a client certificate is pfx, or cert and key' })
    .optional(),
  proxy: z
    .string()
    .refine((url) => url.includes('${') || /^https?:$/.test(URL.parse(url)?.protocol ?? ''), {
      message: 'expected a proxy such as http://user:password@host:3128',
    })
    .optional()
    .describe('Forward proxy that everything goes through.'),
};

export type LinkOptions = z.output<z.ZodObject<typeof linkFields>>;

export const callFields = {
  name: z.string().max(80).optional().describe('Tag `name` of every sample; default: method and URL as written.'),
  method: methodShape.optional(),
  url: z.string().min(1).describe('May hold ${...}.'),
  query: formShape.optional().describe('Put behind the URL, encoded; values may hold ${...}.'),
  headers: headersShape.default({}),
  json: jsonShape.optional().describe('Body as JSON; strings in it may hold ${...}.'),
  text: z.string().optional().describe('Body as it stands; may hold ${...}.'),
  form: formShape.optional().describe('Body as application/x-www-form-urlencoded.'),
  multipart: z
    .record(z.string(), z.union([partShape, z.array(partShape).max(100)]))
    .optional()
    .describe('Body as a form with files: NAME: text, {file: ./a.pdf}, or a list of them.'),
  file: fileShape.optional().describe('A file as the body.'),
  auth: authShape.optional().describe('{basic: {user, password}}, {bearer: TOKEN} or {digest: {user, password}}.'),
  retries: z
    .int()
    .min(0)
    .max(20)
    .optional()
    .describe('After 429 or 503 made again so often, when Retry-After says so; without one after 1 s, 2 s, 4 s.'),
  timeout: durationShape.optional(),
  expect: statusesShape.optional().describe('Statuses that do not count as failed: 201, 2xx, [200, 404].'),
  checks: z.array(checkShape).max(50).optional(),
  captures: capturesShape.default({}).describe('NAME: $.path into the JSON answer, or {json | header | regex | text}.'),
  save: capturesShape.optional().describe('Another name of captures.'),
};

/** What a participant does with a call besides making it. */
export const stepFields = {
  think: thinkShape.optional().describe('Wait after this request.'),
  repeat: z.int().min(1).max(100_000).optional().describe('This request so many times, with `think` after each.'),
};

export const BODIES = ['json', 'text', 'form', 'multipart', 'file'] as const;

type Written = { readonly [key in (typeof BODIES)[number] | 'save']?: unknown } & { readonly captures: object };

/** For `superRefine` of every shape that is built from `callFields`. */
export function judgeCall(call: Written, context: z.RefinementCtx): void {
  if (BODIES.filter((body) => call[body] !== undefined).length > 1)
    context.addIssue({ code: 'custom', message: `a request has one body: ${BODIES.join(', ')}` });
  if (call.save !== undefined && Object.keys(call.captures).length > 0) {
    const params = { hint: 'put all names under captures' };
    context.addIssue({ code: 'custom', path: ['save'], message: 'is the same thing as captures, and both are there', params });
  }
}

/** Around a participant's connection to something else: statuses and time are those of an API. */
export const aroundShape = z
  .strictObject({
    ...callFields,
    ...stepFields,
    url: wholeUrlShape,
    method: methodShape.default('POST'),
    timeout: durationShape.default(10_000),
    expect: statusesShape.default([[200, 299]]),
  })
  .superRefine(judgeCall);

export type CheckOptions = z.output<typeof checkShape>;
export type CaptureOptions = z.output<typeof captureShape>;

export type AuthOptions = z.output<typeof authShape>;
export type PartOptions = z.output<typeof partShape>;
export type FormOptions = z.output<typeof formShape>;

/** A call as its place's shape gives it. */
export type CallOptions = z.output<z.ZodObject<typeof callFields>>;
