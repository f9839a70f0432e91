// Builds the body of a curl command from its data and form options, byte for byte as curl does.

import { fail, ok, type Result } from '../../base/errors.ts';
import { type CurlArgument, curlProblem, unsupportedOption } from './curl-options.ts';
import type { RecordedPart } from './recording.ts';

/** Says how the values of the arguments are to be understood. */
export interface CurlSource {
  /** Returns the content of a file that an option names. It is absent in an import, which cannot read such files. */
  readonly readFile?: ((path: string, flag: string) => Uint8Array) | undefined;
  /** The values are scenario text, in which `${vars.NAME}` stands for a shell variable. */
  readonly hasTemplates?: boolean;
  /** A command of the same script writes a cookie file, so a journey's own cookies can stand in for one. */
  readonly hasCookieJar?: boolean;
}

/** Paths are as the user wrote them, and `-` is standard input. */
export type CurlBody =
  { readonly text: string } | { readonly bytes: Uint8Array } | { readonly path: string } | { readonly parts: readonly RecordedPart[] };

export const isDataArgument = ({ name }: CurlArgument): boolean => name === 'json' || name.startsWith('data');

const UNRESERVED = /[\w.~-]/;
const [LINE_FEED, CARRIAGE_RETURN] = [10, 13];

function percentEncode(content: string | Uint8Array): string {
  const encodeByte = (byte: number): string => {
    const character = String.fromCharCode(byte);
    if (character === ' ') return '+';
    return UNRESERVED.test(character) ? character : `%${byte.toString(16).padStart(2, '0').toUpperCase()}`;
  };
  return Array.from(Buffer.from(content), encodeByte).join('');
}

/** A reference is encoded when the request is sent. */
function percentEncodeTemplate(text: string): string {
  const pieces = text.split(/((?<!\$)\$\{(?:vars|captured)\.\w+)\}/);
  return pieces.map((piece, index) => (index % 2 === 1 ? `${piece} | url}` : percentEncode(piece.replaceAll('$${', () => '${')))).join('');
}

export function contentOf(path: string, flag: string, { readFile }: CurlSource): Result<Uint8Array> {
  if (readFile !== undefined) return ok(readFile(path, flag));
  return fail(unsupportedOption(`${flag} with the file ${path}`, "an import cannot read it, so write the file's content in its place"));
}

/** Reads the forms of --data-urlencode and --url-query: content, =content, name=content, @file and name@file. */
export function urlEncodedField({ name: option, value = '' }: CurlArgument, source: CurlSource): Result<string> {
  const [, name = '', separator, rest = value] = /^([^=]*)(=)(.*)$/s.exec(value) ?? /^([^@]*)(@)(.*)$/s.exec(value) ?? [];
  const prefix = name === '' ? '' : `${name}=`;
  if (separator !== '@') return ok(prefix + (source.hasTemplates ? percentEncodeTemplate(rest) : percentEncode(rest)));
  const content = contentOf(rest, `--${option}`, source);
  return content.ok ? ok(prefix + percentEncode(content.value)) : content;
}

const dataFileOf = ({ name, value = '' }: CurlArgument): string | undefined =>
  name !== 'data-raw' && name !== 'data-urlencode' && value.startsWith('@') ? value.slice(1) : undefined;

export const dropsLineBreaks = (argument: CurlArgument): boolean =>
  (argument.name === 'data' || argument.name === 'data-ascii') && dataFileOf(argument) !== undefined;

function dataOf(argument: CurlArgument, source: CurlSource): Result<string | Uint8Array> {
  if (argument.name === 'data-urlencode') return urlEncodedField(argument, source);
  const path = dataFileOf(argument);
  if (path === undefined) return ok(argument.value ?? '');
  const content = contentOf(path, `--${argument.name}`, source);
  if (!content.ok || !dropsLineBreaks(argument)) return content;
  return ok(content.value.filter((byte) => byte !== LINE_FEED && byte !== CARRIAGE_RETURN));
}

/** Several data options are the fields of a form, but those of --json are joined without a separator. */
export function dataBody(curlArguments: readonly CurlArgument[], source: CurlSource): Result<CurlBody> {
  const onlyPath = curlArguments.length === 1 ? curlArguments.map(dataFileOf)[0] : undefined;
  if (onlyPath !== undefined && source.readFile === undefined) return ok({ path: onlyPath });
  const pieces: (string | Uint8Array)[] = [];
  for (const argument of curlArguments) {
    const data = dataOf(argument, source);
    if (!data.ok) return data;
    if (argument.name !== 'json' && pieces.some(({ length }) => length > 0)) pieces.push('&');
    pieces.push(data.value);
  }
  const isText = pieces.every((piece) => typeof piece === 'string');
  return ok(isText ? { text: pieces.join('') } : { bytes: Buffer.concat(pieces.map((piece) => Buffer.from(piece))) });
}

/** The only types that curl derives from a file name. */
const PART_TYPES: Readonly<Record<string, string>> = {
  gif: 'image/gif',
  jpg: 'image/jpeg',
  jpeg: 'image/jpeg',
  png: 'image/png',
  svg: 'image/svg+xml',
  txt: 'text/plain',
  htm: 'text/html',
  html: 'text/html',
  pdf: 'application/pdf',
  xml: 'application/xml',
};

const partTypeOf = (fileName = ''): string | undefined => {
  const extension = /\.(\w+)$/.exec(fileName)?.[1]?.toLowerCase() ?? '';
  return Object.hasOwn(PART_TYPES, extension) ? PART_TYPES[extension] : undefined;
};

const FORM_VALUE = /^([@<]?)\s*("(?:[^"\\]|\\.)*"|[^;]*)(.*)$/s;

export function formPart({ name: option, value: field = '' }: CurlArgument, source: CurlSource): Result<RecordedPart> {
  const [, name, value = ''] = /^([^=]*)=(.*)$/s.exec(field) ?? [];
  if (name === undefined) return fail(curlProblem(`a value of --${option} has no name`, 'write NAME=TEXT or NAME=@FILE'));
  if (option === 'form-string') return ok({ name, text: value });
  const [, prefix, content = '', attributes = ''] = FORM_VALUE.exec(value) ?? [];
  const unsupported = /;\s*(headers|encoder)=/.exec(attributes)?.[1];
  if (unsupported !== undefined) return fail(unsupportedOption(`--form with ;${unsupported}=`));
  const text = /^".*"$/s.test(content) ? content.slice(1, -1).replace(/\\(["\\])/g, '$1') : content.trimEnd();
  const givenType = /;\s*type=(.*?)(?=;\s*filename=|$)/.exec(attributes)?.[1];
  const file = /;\s*filename="?([^";]*)/.exec(attributes)?.[1];
  const type = givenType ?? partTypeOf(file);
  if (prefix === '') return ok({ name, text, type, file });
  if (prefix === '@') return ok({ name, text: '', path: text, file, type: type ?? partTypeOf(text) ?? 'application/octet-stream' });
  const read = contentOf(text, '--form', source);
  return read.ok ? ok({ name, text: Buffer.from(read.value).toString(), type, file }) : read;
}
