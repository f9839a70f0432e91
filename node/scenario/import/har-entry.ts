// Normalizes one entry of a HAR file (HTTP Archive 1.2) across browsers. Browsers omit members, write null or -1 for
// unknown values, and add their own (_resourceType). Any unexpected value is treated as absent.

import * as z from 'zod';
import { tryOr } from '../../base/errors.ts';
import { headerValueOf } from './headers.ts';
import type { RecordedBody, RecordedHeader, RecordedPart, RecordedResponse, RecordedSocket } from './recording.ts';
import { isHeaderName } from './unsupported-requests.ts';

/** Chromium writes epoch seconds, and Playwright milliseconds. */
const EPOCH_S_MAX = 1e11;
const OPCODE = { text: 1, binary: 2 } as const;

const text = z.string().catch('');
const fields = z.array(z.object({ name: text, value: text })).catch([]);

const entrySchema = z.object({
  startedDateTime: text,
  time: z.number().catch(0),
  _resourceType: text,
  _webSocketMessages: z.array(z.object({ type: text, time: z.number().catch(0), opcode: z.number().catch(1), data: text })).catch([]),
  request: z.object({
    method: text,
    url: z.string(),
    httpVersion: text,
    headers: fields,
    cookies: fields,
    bodySize: z.number().catch(0),
    postData: z
      .object({
        mimeType: text,
        text,
        encoding: text,
        params: z
          .array(
            z.object({
              name: text,
              value: text,
              fileName: z.string().optional().catch(undefined),
              contentType: z.string().optional().catch(undefined),
            }),
          )
          .catch([]),
      })
      .nullable()
      .catch(null),
  }),
  response: z
    .object({
      status: z.union([z.number(), z.string().regex(/^\d+$/).transform(Number)]).catch(0),
      headers: fields,
      redirectURL: text,
      _fetchedViaServiceWorker: z.boolean().catch(false),
      content: z.object({ mimeType: text, text, encoding: text }).catch({ mimeType: '', text: '', encoding: '' }),
    })
    .nullable()
    .catch(null),
});

const STATIC_KINDS: ReadonlySet<string> = new Set(['image', 'font', 'stylesheet', 'script', 'media', 'manifest', 'texttrack', 'imageset']);
const STATIC_TYPES =
  /^(image|font|audio|video)\/|^text\/(css|javascript)|^application\/(javascript|x-javascript|font|x-font|wasm|vnd\.ms-fontobject)/;
const STATIC_PATHS = /\.(css|m?js|map|png|jpe?g|gif|svg|webp|avif|ico|woff2?|ttf|otf|eot|mp[34]|webm|ogg)$/i;

/** Returns true for a static asset, which is the same for all users and is cached by browsers. */
export function isStaticAsset({ kind, method, contentType, url }: HarEntry): boolean {
  // An application can answer a form or a call with a script or an image.
  if (method !== 'GET' && method !== 'HEAD') return false;
  return STATIC_KINDS.has(kind) || STATIC_TYPES.test(contentType) || STATIC_PATHS.test(url.replace(/\?.*$/s, ''));
}

export const isSocket = ({ kind, url, status }: HarEntry): boolean => kind === 'websocket' || status === 101 || /^wss?:/i.test(url);

/** Returns true for a long-lived connection, whose end the page does not wait for. */
export const isStream = (entry: HarEntry): boolean => isSocket(entry) || entry.contentType.startsWith('text/event-stream');

/** Returns true for requests that the browser or a proxy makes automatically, and for local URLs such as data: and blob:. */
export const isBrowserInternal = ({ kind, method, url, headers }: HarEntry): boolean =>
  kind === 'preflight' ||
  method === 'CONNECT' ||
  (method === 'OPTIONS' && headers.some(([name]) => name.toLowerCase() === 'access-control-request-method')) ||
  !/^(https?|wss?):\/\//i.test(url);

export interface HarEntry extends RecordedSocket {
  readonly method: string;
  readonly isHttp2: boolean;
  readonly hasCookies: boolean;
  /** The cookies that the response set, each as NAME=VALUE. */
  readonly setCookies: readonly string[];
  readonly body: RecordedBody | null;
  /** True if the request had a body, even if the recording lacks it. */
  readonly hasBody: boolean;
  /** True if a service worker responded. Its own request to the server is a separate entry. */
  readonly isByWorker: boolean;
  /** The browser's resource type: document, image, websocket, preflight and so on. */
  readonly kind: string;
  readonly contentType: string;
  readonly isPage: boolean;
  readonly status: number;
  readonly responseHeaders: readonly RecordedHeader[];
  /** The response body as recorded. responseOf decodes it. */
  readonly content: { readonly text: string; readonly encoding: string };
  /** The redirect target, as written in the response. */
  readonly location: string;
  /** Set if the response is that of a redirect's final target. */
  readonly finalUrl?: string;
  readonly endMs: number;
}

/** Omits what is not a header, such as the `:path` of HTTP/2. */
const headersOf = (recorded: z.output<typeof fields>): RecordedHeader[] =>
  recorded.filter(({ name }) => isHeaderName(name)).map(({ name, value }) => [name, value]);

/** Returns null if the text is not a valid entry. */
export function parseHarEntry(rawText: string): HarEntry | null {
  const parsed = entrySchema.safeParse(tryOr(null, () => JSON.parse(rawText)));
  if (!parsed.success) return null;
  const { startedDateTime, time, _resourceType, _webSocketMessages: messages, request, response } = parsed.data;
  const headers = headersOf(request.headers);
  const responseHeaders = headersOf(response?.headers ?? []);
  const startMs = Date.parse(startedDateTime);
  const content = response?.content;
  const kind = _resourceType.toLowerCase();
  const contentType = (headerValueOf(responseHeaders, 'content-type') || content?.mimeType || '').toLowerCase();
  return {
    method: request.method.toUpperCase() || 'GET',
    url: request.url.replace(/#.*$/s, ''),
    isHttp2: /^(h2|h3|http\/[23])/i.test(request.httpVersion),
    headers,
    hasCookies: request.cookies.length > 0 || [...headers, ...responseHeaders].some(([name]) => /^(set-)?cookie$/i.test(name)),
    setCookies: responseHeaders
      .flatMap(([name, value]) => (name.toLowerCase() === 'set-cookie' ? value.split('\n') : []))
      .map((line) => line.replace(/;.*/s, '').trim()),
    body: request.postData === null ? null : bodyOf(request.postData, headerValueOf(headers, 'content-type')),
    hasBody:
      request.bodySize > 0 ||
      Number(headerValueOf(headers, 'content-length')) > 0 ||
      /^multipart\//i.test(headerValueOf(headers, 'content-type')),
    kind,
    contentType,
    isPage: kind === 'document' || (kind === '' && contentType.startsWith('text/html')),
    isByWorker: response?._fetchedViaServiceWorker === true,
    status: response?.status ?? 0,
    responseHeaders,
    content: { text: content?.text ?? '', encoding: content?.encoding ?? '' },
    location: headerValueOf(responseHeaders, 'location') || (response?.redirectURL ?? ''),
    messages: messages
      .filter(({ opcode }) => opcode === OPCODE.text || opcode === OPCODE.binary)
      .map(({ type, opcode, data, time: at }) => ({
        isSent: type === 'send',
        text: data,
        isBinary: opcode === OPCODE.binary,
        atMs: at > EPOCH_S_MAX ? at : at * 1000,
      })),
    startMs,
    endMs: startMs + Math.max(0, time),
  };
}

/** Returns the absolute target of a redirect, or undefined for any other response. */
export function redirectTargetOf({ status, location, url, finalUrl = url }: HarEntry): string | undefined {
  const isRedirect = status >= 300 && status < 400 && status !== 304 && location !== '';
  return isRedirect ? URL.parse(location, finalUrl)?.href : undefined;
}

export function isResponseLost({ status, responseHeaders, content }: HarEntry): boolean {
  const hasJson = /json/i.test(headerValueOf(responseHeaders, 'content-type')) && headerValueOf(responseHeaders, 'content-length') !== '0';
  return hasJson && content.text === '' && (status === 200 || status === 201);
}

export const responseOf = (entry: HarEntry): RecordedResponse => ({
  url: entry.finalUrl,
  location: redirectTargetOf(entry),
  status: entry.status,
  isBodyLost: isResponseLost(entry),
  headers: entry.responseHeaders,
  text: plainText(entry.content.text, entry.content.encoding),
});

export const bodyTextOf = ({ body }: HarEntry): string => (body !== null && 'text' in body ? body.text : '');

const plainText = (rawText: string, encoding: string): string =>
  encoding.toLowerCase() === 'base64' ? Buffer.from(rawText, 'base64').toString('utf8') : rawText;

type PostData = NonNullable<z.output<typeof entrySchema>['request']['postData']>;

function bodyOf({ mimeType, text, encoding, params }: PostData, contentType: string): RecordedBody | null {
  const type = contentType || mimeType;
  const boundary = /^multipart\/form-data.*boundary="?([^";]+)/i.exec(type)?.[1];
  const parts = params.map(
    ({ name, value, fileName, contentType: partType }): RecordedPart => ({ name, text: value, file: fileName, type: partType }),
  );
  if (boundary !== undefined) {
    const formParts = text === '' ? parts : partsOf(plainText(text, encoding), boundary);
    // Safari records nothing of a form with files.
    return formParts.length === 0 ? null : { parts: formParts };
  }
  if (text === '' && params.length > 0) return { text: new URLSearchParams(params.map(({ name, value }) => [name, value])).toString() };
  // Firefox puts the headers of a form before its text.
  return text === '' ? null : { text: plainText(text, encoding).replace(/^content-type: [^\r\n]*\r\n(content-length: \d+\r\n)?\r\n/i, '') };
}

/** RFC 7578. */
function partsOf(body: string, boundary: string): RecordedPart[] {
  return body
    .split(`--${boundary}`)
    .slice(1, -1)
    .map((part) => {
      const [, head = '', text = ''] = /^\r?\n(.*?)\r?\n\r?\n(.*?)\r?\n$/s.exec(part) ?? [];
      const headerField = (pattern: RegExp): string | undefined => pattern.exec(head)?.[1];
      return {
        name: headerField(/[; ]name="([^"]*)"/i) ?? '',
        text,
        file: headerField(/filename="([^"]*)"/i),
        type: headerField(/^content-type: *([^\r\n]+)/im),
      };
    });
}
