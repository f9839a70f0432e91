// Compiles the request bodies of a scenario: JSON, text, URL-encoded forms and multipart forms. A file is sent without
// a copy per request.

import { randomBytes } from 'node:crypto';
import { basename, extname } from 'node:path';
import type { FileReader } from '../../base/file-reader.ts';
import type { FormOptions, HttpCallOptions, PartOptions } from '../../plan/http-call-schema.ts';
import { compileJsonTemplate, compileTemplate, escapeReferences, joinTemplates, type Template } from '../../plan/template.ts';
import type { RequestBody } from './types.ts';
import { compileUploadFile } from './upload-file.ts';

export interface CompiledBody {
  readonly body: Template<RequestBody>;
  /** The default Content-Type. A header can override it. */
  readonly contentType: Template | undefined;
}

/** A template file has both `file` and its content as `json` or `text`. */
export function compileBody({ json, text, form, multipart, file }: HttpCallOptions, readFile: FileReader): CompiledBody | undefined {
  if (json !== undefined) return { body: compileJsonTemplate(json), contentType: literal('application/json') };
  if (text !== undefined) return { body: compileTemplate(text), contentType: file === undefined ? undefined : literal(mediaTypeOf(file)) };
  if (form !== undefined) return { body: compileForm(form), contentType: literal('application/x-www-form-urlencoded') };
  if (multipart !== undefined) return compileMultipart(multipart, readFile);
  if (file === undefined) return undefined;
  const { path, read } = compileUploadFile(file, readFile);
  return { body: mapTemplate(path, read), contentType: mapTemplate(path, mediaTypeOf) };
}

/** Compiles application/x-www-form-urlencoded data, for a body or a query string. */
export function compileForm(options: FormOptions): Template {
  const fields = Object.entries(options).flatMap(([field, values]) => [values].flat().map((value) => [field, value] as const));
  return joinTemplates(
    fields.map(([, value]) => compileTemplate(value)),
    (texts) => new URLSearchParams(fields.map(([field], index): [string, string] => [field, texts[index] ?? ''])).toString(),
  );
}

/** RFC 7578, with names encoded as browsers do (HTML standard, "multipart form data"). */
function compileMultipart(options: NonNullable<HttpCallOptions['multipart']>, readFile: FileReader): CompiledBody {
  const boundary = `----quilt-swarm-${randomBytes(12).toString('hex')}`;
  const texts: Template[] = [];
  /** The readers of the texts that are the paths of files, by index. */
  const readers = new Map<number, FileReader>();
  const parts = Object.entries(options).flatMap(([field, values]) => [values].flat().map((part) => [field, part] as const));
  for (const [field, part] of parts) {
    const { head, content, read } = compilePart(field, part, readFile);
    texts.push(literal(`--${boundary}\r\n`), head, literal('\r\n\r\n'));
    if (read !== undefined) readers.set(texts.length, read);
    texts.push(content, literal('\r\n'));
  }
  texts.push(literal(`--${boundary}--\r\n`));
  const body = joinTemplates(texts, (rendered): readonly Buffer[] => {
    const chunks: Buffer[] = [];
    let text = '';
    rendered.forEach((each, index) => {
      const read = readers.get(index);
      if (read !== undefined) chunks.push(Buffer.from(text, 'utf8'), read(each));
      text = read === undefined ? text + each : '';
    });
    return [...chunks, Buffer.from(text, 'utf8')];
  });
  return { body, contentType: literal(`multipart/form-data; boundary=${boundary}`) };
}

interface CompiledPart {
  readonly head: Template;
  /** With `read`, it is the path of a file. */
  readonly content: Template;
  readonly read?: FileReader;
}

function compilePart(field: string, part: PartOptions, readFile: FileReader): CompiledPart {
  const disposition = `content-disposition: form-data; name="${escapeQuoted(field)}"`;
  if (typeof part === 'string') return { head: literal(disposition), content: compileTemplate(part) };
  const headOf = (fileName: Template, type: Template): Template =>
    joinTemplates(
      [fileName, type],
      ([name = '', typeText]) => `${disposition}; filename="${escapeQuoted(name)}"\r\ncontent-type: ${typeText}`,
    );
  const givenName = part.name === undefined ? undefined : compileTemplate(part.name);
  if ('file' in part) {
    const { path, read } = compileUploadFile(part.file, readFile);
    const type = part.type === undefined ? mapTemplate(path, mediaTypeOf) : literal(part.type);
    return { head: headOf(givenName ?? mapTemplate(path, basename), type), content: path, read };
  }
  const { type = 'application/json' } = part;
  const head = givenName === undefined ? literal(`${disposition}\r\ncontent-type: ${type}`) : headOf(givenName, literal(type));
  return { head, content: 'text' in part ? compileTemplate(part.text) : compileJsonTemplate(part.json) };
}

const literal = (text: string): Template => compileTemplate(escapeReferences(text));

const mapTemplate = <Rendered>(template: Template, convert: (text: string) => Rendered): Template<Rendered> =>
  joinTemplates([template], ([text = '']) => convert(text));

const escapeQuoted = (text: string): string => text.replace(/["\r\n]/g, encodeURIComponent);

/** Media types of common uploads. Other files are sent as application/octet-stream. */
const MEDIA_TYPES: Readonly<Record<string, string>> = {
  '.csv': 'text/csv',
  '.gif': 'image/gif',
  '.html': 'text/html',
  '.jpeg': 'image/jpeg',
  '.jpg': 'image/jpeg',
  '.json': 'application/json',
  '.mp3': 'audio/mpeg',
  '.mp4': 'video/mp4',
  '.pdf': 'application/pdf',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain',
  '.wav': 'audio/wav',
  '.webm': 'video/webm',
  '.webp': 'image/webp',
  '.xml': 'text/xml',
  '.zip': 'application/zip',
};
export const mediaTypeOf = (path: string): string => MEDIA_TYPES[extname(path).toLowerCase()] ?? 'application/octet-stream';

export const bodyBytes = (body: RequestBody): number =>
  typeof body === 'string'
    ? Buffer.byteLength(body)
    : Buffer.isBuffer(body)
      ? body.length
      : body.reduce((sum, { length }) => sum + length, 0);

export const bodyBuffer = (body: RequestBody | undefined): Buffer =>
  body === undefined ? Buffer.alloc(0) : typeof body === 'string' ? Buffer.from(body) : Buffer.isBuffer(body) ? body : Buffer.concat(body);
