// The schema of one HTTP request in a scenario, shared by journey requests, the calls before and after an endpoint
// session, and meeting provisioning and teardown. Each use builds its schema from `callFields` and overrides the
// defaults that it needs (method, statuses, timeout). `validateCall` checks the rules that span several keys.
//
// Keys added in later releases must not have defaults: plans are compared by their parsed form, so nodes of all
// releases must parse a scenario identically.

import * as z from 'zod';
import { comparisonFields, hasComparison } from './comparison-schema.ts';
import {
  durationSchema,
  headerNameSchema,
  headersSchema,
  jsonPathSchema,
  jsonSchema,
  nameSchema,
  regexSchema,
  secretSchema,
  statusesSchema,
  thinkSchema,
} from './option-schemas.ts';

const CHECK_KINDS = [
  'status',
  'header',
  'json',
  'bodyContains',
  'bodyNotContains',
  'bodyMatches',
  'durationBelow',
  'urlContains',
  'urlMatches',
] as const;

const presentKeys = (input: object, kinds: readonly string[]): string[] => kinds.filter((kind) => kind in input);

const checkFields = {
  name: z.string().max(80).optional().describe('Value of the `check` tag. The default is a description of the check.'),
  status: statusesSchema.optional().describe('Expected statuses.'),
  header: headerNameSchema.optional().describe('Response header to check. Without a comparison, it must exist.'),
  json: jsonPathSchema.optional().describe('JSON path of the value to check. Without a comparison, it must exist.'),
  bodyContains: z.string().min(1).optional().describe('Substring that the body must contain.'),
  bodyNotContains: z.string().min(1).optional().describe('Substring that the body must not contain. A body that was not read fails.'),
  bodyMatches: regexSchema.optional().describe('Pattern that the body must match.'),
  durationBelow: durationSchema.optional().describe('Upper limit for the duration of the request.'),
  ...comparisonFields,
};

function checkSchemaOf<Fields extends typeof checkFields>(fields: Fields) {
  const kinds = CHECK_KINDS.filter((kind) => kind in fields);
  return z
    .strictObject(fields)
    .refine((check) => presentKeys(check, kinds).length === 1, { message: `a check needs exactly one of: ${kinds.join(', ')}` })
    .refine((check: object) => 'header' in check || 'json' in check || !hasComparison(check), {
      message: 'a comparison such as equals requires header or json',
    });
}

/** One assertion on a message or an event. */
export const checkSchema = checkSchemaOf(checkFields);

const CAPTURE_SOURCES = ['json', 'header', 'regex', 'text', 'status', 'url'] as const;

const isSearch = (capture: object): boolean =>
  presentKeys(capture, CAPTURE_SOURCES).length === 2 && 'regex' in capture && presentKeys(capture, ['json', 'header', 'url']).length === 1;

/** Selects a value in a response. */
const responseCaptureSchema = z.union([
  jsonPathSchema.describe('Short for {json: ...}.'),
  z
    .strictObject({
      json: jsonPathSchema.optional().describe('Captures the value at this JSON path.'),
      header: headerNameSchema.optional().describe('Captures this response header.'),
      regex: regexSchema
        .optional()
        .describe(
          'Searches the body, or the value of `json`, `header` or `url`. Captures the first group, or the whole match if there is no group. ' +
            'A value of the endpoint, such as `${data.name}`, matches literally.',
        ),
      text: z.literal(true).optional().describe('Captures the whole body.'),
      status: z.literal(true).optional().describe('Captures the status code. List the statuses that the journey handles under `expect`.'),
      url: z.literal(true).optional().describe('Captures the final URL, after any redirects.'),
      where: z
        .record(z.string().min(1), z.union([z.string(), z.number(), z.boolean(), z.null()]))
        .optional()
        .describe("Filters the array at `json` by field values: `{ state: open, owner.id: '${data.id}' }`."),
      pick: z.enum(['first', 'last', 'random']).optional().describe('Which array item or `regex` match to use. The default is the first.'),
      value: jsonPathSchema.optional().describe('Part of the item to capture, such as $.id. Default: the whole item.'),
      optional: z
        .boolean()
        .optional()
        .describe('A missing value is not a failure. Use it, for example, for a "next" link that the last page lacks.'),
      secret: secretSchema,
    })
    .refine((capture) => presentKeys(capture, CAPTURE_SOURCES).length === 1 || isSearch(capture), {
      message: 'a capture needs exactly one of: json, header, regex, text, status, url; or json, header or url together with regex',
    })
    .refine((capture) => 'json' in capture || presentKeys(capture, ['where', 'value']).length === 0, {
      message: 'where and value require json, because they select from the items of a list',
    })
    .refine((capture) => 'json' in capture || 'regex' in capture || !('pick' in capture), {
      message: 'pick requires json or regex',
    }),
]);

const capturesSchema = z.record(nameSchema, responseCaptureSchema);

/** Selects a value in a message or an event. */
export const captureSchema = responseCaptureSchema
  .refine((capture) => typeof capture === 'string' || !('status' in capture), 'only an HTTP response has a status')
  .refine((capture) => typeof capture === 'string' || !('url' in capture), 'only an HTTP response has a URL');

const responseCheckSchema = checkSchemaOf({
  ...checkFields,
  urlContains: z.string().min(1).optional().describe('Substring that the final URL, after any redirects, must contain.'),
  urlMatches: regexSchema.optional().describe('Pattern that the final URL must match. The URL is absolute and includes its query.'),
  informational: z
    .boolean()
    .optional()
    .describe('A failure counts in `checks`, but does not make the response wrong. Default: true for header and durationBelow.'),
});

export const methodSchema = z
  .string()
  .regex(/^[A-Za-z]{1,20}$/, 'must be a method such as POST, of at most 20 letters')
  .toUpperCase();

/** A URL in a context that has no base URL. */
export const absoluteUrlSchema = z
  .string()
  .min(1)
  .refine((url) => !url.startsWith('/'), { message: 'must be an absolute URL here, such as ${targets.NAME}/path' })
  .describe('May contain ${...}.');

/** Scenario files are written as ./relative/paths, and are included in the bundle. */
const fileSchema = z.string().regex(/^\.{1,2}\/./, 'expected ./file, relative to the scenario');

const uploadFields = {
  file: z.string().regex(/^\.{1,2}\/.|^\$\{\s*data\./, 'expected ./file, relative to the scenario'),
  template: z
    .boolean()
    .optional()
    .describe(
      'With `true`, placeholders in `file` are replaced as in `json` (a .json file) or `text` (any other). ' +
        '`false` silences the warning about a file that looks like a template.',
    ),
};

/** The parser reads a template into `json` or `text` (scenario/body-templates.ts), but not if a variable or a word says so. */
const UNREAD_TEMPLATE = { path: ['template'], message: 'must be written as true or false, next to file' };

/** Query or form fields. A list repeats the field. */
const formSchema = z.record(z.string(), z.union([z.string(), z.array(z.string()).max(100)]));

const partSchema = z.union([
  z.string(),
  z
    .strictObject({
      ...uploadFields,
      file: uploadFields.file.describe('File to send, relative to the scenario. A data row can choose it: `./photos/${data.photo}`.'),
      name: z.string().min(1).optional().describe('File name to send. Default: the name of the file. May contain ${...}.'),
      type: z.string().min(1).optional().describe('Content type. Default: derived from the file extension.'),
    })
    .refine(({ template }) => template !== true, { ...UNREAD_TEMPLATE }),
  z.strictObject({
    text: z.string().describe('Text to send instead of a file.'),
    type: z.string().min(1).describe('With `text`, it is the type of that text.'),
    name: z
      .string()
      .optional()
      .describe('With `text`, it makes the part a file. A browser sends an empty name for a file field left empty.'),
  }),
  z.strictObject({
    json: jsonSchema.describe('JSON to send instead of a file.'),
    type: z.string().min(1).optional().describe('With `json`, the default is application/json.'),
    name: z.string().optional().describe('With `json`, it makes the part a file.'),
  }),
]);

const loginSchema = z.strictObject({ user: z.string().describe('User name.'), password: z.string().describe('Password.') });

/** Authentication credentials. Strings may contain ${...}. */
export const authSchema = z
  .strictObject({
    basic: loginSchema.optional().describe('Credentials for basic authentication.'),
    bearer: z.string().min(1).optional().describe('Bearer token, such as ${captured.token}.'),
    digest: loginSchema
      .optional()
      .describe(
        'Credentials for digest authentication. The first 401 challenge counts as a request but not ' +
          'as a failure, and later requests send the credentials preemptively.',
      ),
  })
  .refine((auth) => Object.keys(auth).length === 1, { message: 'auth needs exactly one of: basic, bearer, digest' });

/** How the users of the `http` and `script` types hold their connections. */
export const poolFields = {
  connections: z
    .enum(['per-endpoint', 'shared'])
    .default('per-endpoint')
    .describe('With `per-endpoint`, each endpoint has its own connections, as a browser does. With `shared`, each worker has one pool.'),
  connectionsMax: z
    .int()
    .min(1)
    .max(10_000)
    .default(100)
    .describe('Maximum connections per worker, origin and server address, with connections: shared.'),
  keepAlive: z.boolean().default(true).describe('Reuses connections between requests.'),
};

const certificateSchema = z
  .string()
  .regex(/^\.{1,2}\/.|^\$\{\s*data\./, 'expected ./file, relative to the scenario, or a column such as ${data.cert}');
const tlsVersionSchema = z.enum(['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3']);
/** The key exchange groups, in the order in which they are offered by default. The first four are a browser's. */
export const TLS_GROUPS = [
  ...(['X25519MLKEM768', 'X25519', 'P-256', 'P-384'] as const),
  ...(['P-521', 'X448', 'SecP256r1MLKEM768', 'SecP384r1MLKEM1024', 'ffdhe2048', 'ffdhe3072', 'ffdhe4096'] as const),
] as const;

/** OpenSSL cannot send a longer name in SNI. */
const SERVER_NAME_BYTES_MAX = 255;
export const serverNameSchema = z
  .string()
  .min(1)
  .refine((name) => new TextEncoder().encode(name).length <= SERVER_NAME_BYTES_MAX, {
    message: `must be a host name of at most ${SERVER_NAME_BYTES_MAX} bytes`,
  });

/** Connection options, shared by all endpoint types that connect to a target. */
export const linkFields = {
  insecureTls: z.boolean().optional().describe('Skips certificate verification.'),
  tls: z
    .strictObject({
      ca: fileSchema
        .optional()
        .describe(
          'CA certificates (PEM) to trust in addition to those of the system and of `SSL_CERT_FILE`. An issuing CA needs no root. This file reaches every node, whereas only `launch` passes on the others.',
        ),
      cert: certificateSchema
        .optional()
        .describe(
          'Client certificate with its chain (PEM). With ${data.NAME} in the path, or as a column of PEM text, each user has its own.',
        ),
      key: certificateSchema.optional().describe('Private key of the client certificate (PEM).'),
      pfx: certificateSchema.optional().describe('Client certificate and key in one file (PKCS #12), instead of cert and key.'),
      passphrase: z.string().optional().describe('Passphrase of `key` or `pfx`.'),
      minVersion: tlsVersionSchema.optional().describe('The lowest TLS version to offer. Default: TLSv1.2.'),
      maxVersion: tlsVersionSchema.optional().describe('The highest TLS version to offer. Default: TLSv1.3.'),
      ciphers: z
        .array(z.string().min(1).toUpperCase())
        .min(1)
        .max(100)
        .optional()
        .describe(
          'The only cipher suites to offer, by their OpenSSL names, such as TLS_AES_128_GCM_SHA256 or ECDHE-RSA-AES128-GCM-SHA256.',
        ),
      groups: z
        .array(z.enum(TLS_GROUPS))
        .min(1)
        .optional()
        .describe("The only key exchange groups to offer, in order of preference. Default: all, beginning with a browser's."),
      resumption: z
        .boolean()
        .optional()
        .describe(
          "With `false`, every connection makes a full handshake. By default, a user's new HTTP connection resumes its previous " +
            'TLS session. Shared, WebSocket and SIP connections never resume.',
        ),
      serverName: serverNameSchema.optional().describe('Name to send in SNI and to verify, instead of the host in the URL.'),
    })
    .refine((tls) => 'cert' in tls === 'key' in tls, { message: 'cert and key must be given together' })
    .refine((tls) => !('pfx' in tls && 'cert' in tls), { message: 'give the client certificate either as pfx or as cert and key' })
    .optional()
    .describe('A private CA, a client certificate, and what handshakes offer. Paths are relative to the scenario.'),
  proxy: z
    .string()
    .refine((url) => url.includes('${') || /^https?:$/.test(URL.parse(url)?.protocol ?? ''), {
      message: 'expected a proxy such as http://user:password@host:3128',
    })
    .optional()
    .describe('Forward proxy for HTTP and WebSocket connections: `http://user:password@host:3128`. WebRTC media does not use it.'),
};

export type LinkOptions = z.output<z.ZodObject<typeof linkFields>>;

export const callFields = {
  name: z
    .string()
    .max(80)
    .optional()
    .describe(
      "Value of the `name` tag on the request's samples. The default is the method and " +
        'the path as written. Set it if the path contains `${...}`.',
    ),
  method: methodSchema.optional().describe('HTTP method. The default is GET, or POST for a request with a body.'),
  url: z.string().min(1).describe('May contain ${...}.'),
  query: formSchema.optional().describe('Query parameters, which are encoded and appended to the URL.'),
  headers: headersSchema.default({}).describe('Headers for this request.'),
  json: jsonSchema.optional().describe('JSON body. Use only one of `json`, `text`, `form`, `multipart` and `file`.'),
  text: z.string().optional().describe('Body that is sent as written.'),
  form: formSchema.optional().describe('URL-encoded form body. A list repeats the field.'),
  multipart: z
    .record(z.string(), z.union([partSchema, z.array(partSchema).max(100)]))
    .optional()
    .describe(
      'Multipart form body. Each field is a string, `{ file: ./a.pdf }`, `{ text }` or `{ json }` ' +
        '(each with optional `type` and `name`), or a list of these.',
    ),
  file: uploadFields.file.optional().describe('File to send as the body. A data row can choose it: `./photos/${data.photo}`.'),
  template: uploadFields.template,
  auth: authSchema.optional().describe('Credentials for this request.'),
  retries: z
    .int()
    .min(0)
    .max(20)
    .optional()
    .describe('Maximum number of retries after 429 or 503. Waits for Retry-After, or else 1 s, 2 s, 4 s and so on.'),
  timeout: durationSchema.optional().describe("Overrides the journey's `timeout`."),
  expect: statusesSchema
    .optional()
    .describe(
      'Statuses that count as success. By default, a request of an `http` group ' +
        'expects those of the journey and of its own status checks.',
    ),
  redirects: z
    .int()
    .min(0)
    .max(20)
    .optional()
    .describe(
      "Maximum redirects to follow. The default is the journey's `redirects`, or 0 if `expect` lists only redirects. " +
        'Outside `http` groups, `setup` and `teardown`, it is 0, or 10 for a request that has no redirect in `expect` and has ' +
        '`form`, `endsAt`, `redirected`, or a check or capture of its URL.',
    ),
  redirected: z
    .boolean()
    .optional()
    .describe('With `true`, the request fails unless it is redirected, as an accepted form is. With `false`, it fails if it is.'),
  endsAt: z
    .string()
    .regex(/^(?:\/|https?:\/\/|\$\{)[^?#]*$/, 'must be a path such as /orders/*, or a URL, without ? or #; check a query with urlContains')
    .optional()
    .describe(
      'The request fails unless it ends at this path or URL, with any query. `*` matches text within one segment. May contain ${...}.',
    ),
  checks: z
    .array(responseCheckSchema)
    .max(50)
    .optional()
    .describe(
      'Assertions on the response. Each has exactly one of `status`, `header`, `json`, `bodyContains`, `bodyNotContains`, ' +
        '`bodyMatches`, `urlContains`, `urlMatches` and `durationBelow`. A failed check is counted but does not end a journey.',
    ),
  captures: capturesSchema
    .default({})
    .describe(
      'Values to extract from the response, by name. Each is a JSON path such as `$.token`, or a map. `${captured.NAME}` is ' +
        'available until the iteration ends, or for the whole session if it was captured in `before`.',
    ),
};

/** Keys that control a request as a step of an endpoint session. */
export const stepFields = {
  think: thinkSchema.optional().describe('Think time after this request.'),
  repeat: z.int().min(1).max(100_000).optional().describe('Number of times to send this request, with `think` after each.'),
};

export const BODY_KEYS = ['json', 'text', 'form', 'multipart', 'file'] as const;

type CallBodyFields = { readonly [key in (typeof BODY_KEYS)[number] | 'template']?: unknown };

/** The `superRefine` callback for every schema that is built from `callFields`. */
export function validateCall(call: CallBodyFields, context: z.RefinementCtx): void {
  const isTemplate = call.template === true;
  const bodyCount = BODY_KEYS.filter((body) => call[body] !== undefined).length;
  if (call.template !== undefined && (call.file === undefined || (isTemplate && bodyCount === 1)))
    context.addIssue({ code: 'custom', ...UNREAD_TEMPLATE });
  if (bodyCount > (isTemplate ? 2 : 1))
    context.addIssue({ code: 'custom', message: `a request can have only one of: ${BODY_KEYS.join(', ')}` });
}

/** An HTTP call before or after an endpoint's main connection, with default statuses and timeout that suit an API. */
export const hookCallSchema = z
  .strictObject({
    ...callFields,
    ...stepFields,
    url: absoluteUrlSchema.describe('Absolute URL of the request.'),
    method: methodSchema.default('POST').describe('HTTP method.'),
    timeout: durationSchema.default(10_000).describe('Time limit for the request.'),
    expect: statusesSchema.default([[200, 299]]).describe('Statuses that count as success.'),
  })
  .superRefine(validateCall);

/** A limit for readability. The generator could handle more. */
export const REQUESTS_MAX = 200;

export type CheckOptions = z.output<typeof responseCheckSchema>;
export type CaptureOptions = z.output<typeof captureSchema>;

export type AuthOptions = z.output<typeof authSchema>;
export type PartOptions = z.output<typeof partSchema>;
export type FormOptions = z.output<typeof formSchema>;

/** A parsed HTTP call. */
export type HttpCallOptions = z.output<z.ZodObject<typeof callFields>>;
