// Writes the request of a URL run as the keys of a behavior. The user's text is never expanded as a template, and the
// credentials in it become variables, so that the scenario can be stored and shown.

import { decodeOrKeep } from '../base/percent-decode.ts';
import { credentialsInScenario, credentialsOfHeader, headerCredentialSpans, isSecretName } from '../base/secrets.ts';
import { escapeReferences } from '../plan/template.ts';

export interface QuickRequest {
  /** Even the URL of a stream is requested like any other. */
  readonly isPlainHttp?: boolean | undefined;
  /** A flag was given that only plain HTTP takes. */
  readonly hasHttpFlag?: boolean;
  readonly headers?: ReadonlyMap<string, string>;
  /** Keys of the behavior and of its request, whose texts are not templates. Undefined values are left out. */
  readonly behaviorKeys?: Readonly<Record<string, unknown>>;
  readonly requestKeys?: Readonly<Record<string, unknown>>;
  readonly timeoutMs?: number | undefined;
  readonly thinkMs?: number | undefined;
  readonly sharesConnections?: boolean | undefined;
}

/** The names of the files that a URL run sends begin with this. */
export const FILE_STEM = 'request';
/** Arrivals must not queue in the generator when the target slows down, as they soon would in a pool of the default size. */
const SHARED_CONNECTIONS_MAX = 1000;
/** Half of the default `gracefulStop`. */
const SHORT_TIMEOUT_MS_MAX = 5000;
/** Leaves room for a number within the limit on the name of a variable. */
const VARIABLE_STEM_LENGTH_MAX = 50;

export interface QuickVariable {
  readonly name: string;
  readonly value: string;
  /** As YAML. */
  readonly declaration: string;
}

const DECLARATIONS = {
  credential: '{ required: true, secret: true }',
  textWithCredentials: '{ required: true }',
  decodedCredential: "{ default: '', secret: true }   # only masked, in case the target repeats it",
} as const;

/** Declares a variable with a name that is derived from `stem`, and returns the reference to it. */
function declare(variables: QuickVariable[], stem: string, value: string, kind: keyof typeof DECLARATIONS): string {
  const baseName = stem.replace(/\W/g, '_').slice(0, VARIABLE_STEM_LENGTH_MAX);
  const takenNames = new Set(variables.map(({ name }) => name));
  let name = baseName;
  for (let number = 2; takenNames.has(name); number++) name = `${baseName}_${number}`;
  variables.push({ name, value, declaration: DECLARATIONS[kind] });
  return `\${vars.${name}}`;
}

/** Also escapes invisible characters, which the scenario parser takes for mistakes. */
const quote = (text: string): string =>
  JSON.stringify(text).replace(/(?! )[\p{C}\p{Z}\ufffd]/gu, (character) => `\\U${character.codePointAt(0)?.toString(16).padStart(8, '0')}`);

const textTemplate = (variables: QuickVariable[], stem: string, text: string): string =>
  credentialsInScenario(text).length > 0 ? declare(variables, stem, text, 'textWithCredentials') : escapeReferences(text);

function headerTemplate(variables: QuickVariable[], spelledName: string, value: string): string {
  const name = spelledName.toLowerCase();
  const stem = `header_${name}`;
  const spans = headerCredentialSpans(name, value).filter(({ start, end }) => end > start);
  if (spans.length === 0) return textTemplate(variables, stem, value);
  let template = '';
  let copiedTo = 0;
  for (const { start, end } of spans) {
    template += escapeReferences(value.slice(copiedTo, start)) + declare(variables, stem, value.slice(start, end), 'credential');
    copiedTo = end;
  }
  const decodedCredentials = credentialsOfHeader(name, value).slice(spans.length);
  for (const credential of decodedCredentials) declare(variables, `${stem}_decoded`, credential, 'decodedCredential');
  return template + escapeReferences(value.slice(copiedTo));
}

/** Returns a path as quoted YAML, with a variable for each credential in its query. A URL encodes the value of a variable. */
export function pathTemplate(variables: QuickVariable[], path: string): string {
  const pieces = path.split(/(?<=[?&])([\w.-]+)=([^&#]+)/);
  const written = pieces.map((piece, index) => {
    if (index % 3 === 1) return `${piece}=`;
    const name = pieces[index - 1] ?? '';
    const isCredential = index % 3 === 2 && credentialsInScenario(`/?${name}=${piece}`).length > 0;
    return isCredential
      ? declare(variables, stemOf(name, {}), decodeOrKeep(piece.replaceAll('+', ' ')), 'credential')
      : escapeReferences(piece);
  });
  return `'${written.join('').replaceAll("'", "''")}'`;
}

/** Writes a value in YAML's flow style. A text is a credential if its key has a secret name. */
function flowText(variables: QuickVariable[], key: string, value: unknown): string {
  if (typeof value === 'string') {
    const isCredential = value !== '' && isSecretName(key);
    return quote(isCredential ? declare(variables, key, value, 'credential') : textTemplate(variables, key, value));
  }
  if (Array.isArray(value)) return `[${value.map((item) => flowText(variables, key, item)).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return String(value);
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{ ${members.map(([name, member]) => `${quote(name)}: ${flowText(variables, stemOf(name, value), member)}`).join(', ')} }`;
}

/** Returns the key by which a member is named and judged. With an empty password, the user name is an API key. */
function stemOf(name: string, parent: object): string {
  if (name === 'user' && 'password' in parent && parent.password === '') return 'api_key';
  if (name === 'password' && 'user' in parent) return 'auth_password';
  return /^[A-Za-z]/.test(name) ? name : `field_${name}`;
}

const keyLines = (variables: QuickVariable[], keys: Readonly<Record<string, unknown>>): string[] =>
  Object.entries(keys).flatMap(([key, value]) =>
    value === undefined ? [] : `${key}: ${flowText(variables, key === 'text' ? 'body' : key, value)}`,
  );

/** Adds the request to the lines of a behavior. Those of `http` end with its request, and those of `webrtc` with its signaling. */
export function withRequest(
  type: string,
  preset: readonly string[],
  { headers = new Map(), behaviorKeys = {}, requestKeys = {}, timeoutMs, sharesConnections }: QuickRequest,
  variables: QuickVariable[],
): { readonly behavior: readonly string[]; readonly variables: readonly QuickVariable[] } {
  const before: string[] = [];
  const after: string[] = [];
  const fields = [...headers].map(([name, value]) => `  ${quote(name)}: ${quote(headerTemplate(variables, name, value))}`);
  const headerLines = fields.length === 0 ? [] : ['headers:', ...fields];
  if (type === 'webrtc') after.push(...headerLines.map((line) => `  ${line}`));
  else before.push(...headerLines);
  if (timeoutMs !== undefined) before.push(`${type === 'websocket' ? 'connectTimeout' : 'timeout'}: ${timeoutMs}ms`);
  before.push(...keyLines(variables, behaviorKeys));
  if (sharesConnections) before.push('connections: shared', `connectionsMax: ${SHARED_CONNECTIONS_MAX}`);
  after.push(...keyLines(variables, requestKeys).map((line) => `    ${line}`));
  return { behavior: [...before, ...preset, ...after], variables };
}

/** A user who leaves abandons its request shortly before `gracefulStop` ends, which must not cut a long timeout short. */
export const gracefulStopFor = ({ timeoutMs = 0 }: QuickRequest): string[] =>
  timeoutMs > SHORT_TIMEOUT_MS_MAX ? [`gracefulStop: ${2 * timeoutMs}ms`] : [];

export const variablesSection = (variables: readonly QuickVariable[]): string =>
  variables.length === 0 ? '' : `variables:\n${variables.map(({ name, declaration }) => `  ${name}: ${declaration}\n`).join('')}`;

export const variableValues = (variables: readonly QuickVariable[]): Record<string, string> =>
  Object.fromEntries(variables.map(({ name, value }) => [name, value]));
