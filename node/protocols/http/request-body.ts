// Compiles the request bodies of a scenario: JSON, text, URL-encoded forms and multipart forms. A file is read once for
// all endpoints and sent without a copy per request.

import { randomBytes } from 'node:crypto';
import { basename, extname } from 'node:path';
import type { FileReader } from '../../base/file-reader.ts';
import type { FormOptions, HttpCallOptions, PartOptions } from '../../plan/http-call-schema.ts';
import { compileJsonTemplate, compileTemplate, joinTemplates, type Template } from '../../plan/template.ts';
import type { RequestBody } from './types.ts';

export interface CompiledBody {
  readonly body: Template<RequestBody>;
  /** The default Content-Type. A header can override it. */
  readonly contentType: string | undefined;
}

export function compileBody({ json, text, form, multipart, file }: HttpCallOptions, readFile: FileReader): CompiledBody | undefined {
  if (json !== undefined) return { body: compileJsonTemplate(json), contentType: 'application/json' };
  if (text !== undefined) return { body: compileTemplate(text), contentType: undefined };
  if (form !== undefined) return { body: compileForm(form), contentType: 'application/x-www-form-urlencoded' };
  if (multipart !== undefined) return compileMultipart(multipart, readFile);
  if (file === undefined) return undefined;
  const bytes = readFile(file);
  return { body: { source: file, names: [], constant: bytes, render: () => bytes }, contentType: mediaTypeOf(file) };
}

/** Returns the files that a request sends, with their keys in its options. */
export function requestFilesOf({
  file,
  multipart = {},
}: Pick<HttpCallOptions, 'file' | 'multipart'>): { readonly key: string; readonly path: string }[] {
  const parts = Object.entries(multipart).flatMap(([field, values]) => [values].flat().map((part) => [field, part] as const));
  const partFiles = parts.flatMap(([field, part]) =>
    typeof part === 'string' || 'text' in part ? [] : [{ key: `multipart.${field}`, path: part.file }],
  );
  return file === undefined ? partFiles : [{ key: 'file', path: file }, ...partFiles];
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
  /** For each text, the file that follows it, if any. */
  const files: (Buffer | null)[] = [];
  const parts = Object.entries(options).flatMap(([field, values]) => [values].flat().map((part) => [field, part] as const));
  for (const [field, part] of parts) {
    const { head, content } = compilePart(field, part);
    texts.push(compileTemplate(`--${boundary}\r\n`), head, compileTemplate('\r\n\r\n'));
    files.push(null, null, typeof content === 'string' ? readFile(content) : null);
    if (typeof content !== 'string') {
      texts.push(content);
      files.push(null);
    }
    texts.push(compileTemplate('\r\n'));
    files.push(null);
  }
  texts.push(compileTemplate(`--${boundary}--\r\n`));
  const body = joinTemplates(texts, (rendered): readonly Buffer[] => {
    const chunks: Buffer[] = [];
    let text = '';
    rendered.forEach((each, index) => {
      text += each;
      const file = files[index];
      if (file === null || file === undefined) return;
      chunks.push(Buffer.from(text, 'utf8'), file);
      text = '';
    });
    return [...chunks, Buffer.from(text, 'utf8')];
  });
  return { body, contentType: `multipart/form-data; boundary=${boundary}` };
}

/** `content` is a text template or the path of a file. */
function compilePart(field: string, part: PartOptions): { readonly head: Template; readonly content: Template | string } {
  const name = `content-disposition: form-data; name="${escapeQuoted(field)}"`;
  if (typeof part === 'string') return { head: literal(name), content: compileTemplate(part) };
  const headOf = (fileName: Template, type: string): Template =>
    joinTemplates([fileName], ([text = '']) => `${name}; filename="${escapeQuoted(text)}"\r\ncontent-type: ${type}`);
  if ('text' in part) {
    const head = part.name === undefined ? literal(`${name}\r\ncontent-type: ${part.type}`) : headOf(compileTemplate(part.name), part.type);
    return { head, content: compileTemplate(part.text) };
  }
  const { file, type = mediaTypeOf(file) } = part;
  return { head: headOf(part.name === undefined ? literal(basename(file)) : compileTemplate(part.name), type), content: file };
}

const literal = (text: string): Template => compileTemplate(text.replaceAll('${', () => '$${'));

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
const mediaTypeOf = (path: string): string => MEDIA_TYPES[extname(path).toLowerCase()] ?? 'application/octet-stream';

export const bodyBytes = (body: RequestBody): number =>
  typeof body === 'string'
    ? Buffer.byteLength(body)
    : Buffer.isBuffer(body)
      ? body.length
      : body.reduce((sum, { length }) => sum + length, 0);

export const bodyBuffer = (body: RequestBody | undefined): Buffer =>
  body === undefined ? Buffer.alloc(0) : typeof body === 'string' ? Buffer.from(body) : Buffer.isBuffer(body) ? body : Buffer.concat(body);
