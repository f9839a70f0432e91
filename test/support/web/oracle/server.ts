// Recording servers for the comparison with browsers and curl. They listen on two ports under several host names, and
// record every request as the server parsed it.

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';

/** A received request. Locations are written with the origin's name, e.g. `one/path`. */
export interface RecordedWebRequest {
  readonly request: string;
  readonly cookie: string;
  readonly body: string;
  /** Connection number, counted from 1 in the order of first requests. */
  readonly connection: number;
}

export interface RecordingServer {
  /** Converts `one/path?query` to a URL. The names are defined in `origins`. */
  readonly urlOf: (location: string) => string;
  /** Returns the requests received since the last call. */
  readonly take: () => RecordedWebRequest[];
  readonly ports: readonly number[];
  readonly close: () => void;
}

/** Maps each origin name to a host and one of the two ports. */
const origins: Readonly<Record<string, readonly [host: string, port: 0 | 1]>> = {
  one: ['127.0.0.1', 0],
  two: ['127.0.0.1', 1],
  login: ['login.shop.localhost', 0],
  www: ['www.shop.localhost', 1],
  other: ['other.localhost', 0],
};

/** Maps a path to a status and headers, which may contain origin names. Any other path returns a page. */
const responses: Readonly<Record<string, readonly [status: number, fields: Readonly<Record<string, string | readonly string[]>>]>> = {
  '/login': [302, { location: '/home', 'set-cookie': ['sid=s1; HttpOnly', 'theme=dark; Path=/'] }],
  '/home': [308, { location: '/home/' }],
  '/301': [301, { location: '/end' }],
  '/302': [302, { location: '/end' }],
  '/303': [303, { location: '/end' }],
  '/307': [307, { location: '/end' }],
  '/308': [308, { location: '/end' }],
  '/elsewhere': [302, { location: '{two}/end', 'set-cookie': 'at=one' }],
  '/odd': [302, { location: '/caf\u00c3\u00a9 au lait?q=a b&c="d"#top' }],
  '/dots': [302, { location: '../x/./y/../z' }],
  '/protocol-relative': [302, { location: '//{two-host}/end' }],
  '/sso': [302, { location: '{www}/home/', 'set-cookie': ['sso=1; Domain=shop.localhost; Path=/', 'mine=1'] }],
  '/many': [200, { 'set-cookie': ['a=1; Path=/x', 'a=2; Path=/', 'b=3; Max-Age=1000', 'c=4; Max-Age=0', 'd="q q"', 'e=5; Path=/x/y'] }],
  '/logout': [200, { 'set-cookie': 'a=; Path=/; Expires=Thu, 01 Jan 1970 00:00:00 GMT' }],
  '/foreign': [200, { 'set-cookie': ['x=1; Domain=example.com', 'y=2; Domain=localhost', 'z=3; Secure'] }],
  '/odd-cookies': [
    200,
    {
      'set-cookie': [
        'upper=1; PATH=/; MAX-AGE=100',
        'relative=1; Path=x',
        'slash=1; Path=/x/',
        'both=1; Expires=Thu, 01 Jan 1970 00:00:00 GMT; Max-Age=100',
        'dashes=1; Expires=Thu, 01-Jan-2037 00:00:00 GMT',
        'asctime=1; Expires=Thu Jan  1 00:00:00 2037',
        'nonsense=1; Expires=tomorrow',
        'gone=1; Expires=Thu, 01-Jan-70 00:00:00 GMT',
        'empty=',
        'equals=a=b==',
        '  spaces  =  a b  ; Path=/',
        'nameless',
        '=without',
        'port=1; Domain=127.0.0.1',
        'dotted=1; Domain=.127.0.0.1',
        '__Secure-a=1',
        '__Host-b=1; Secure; Path=/; Domain=127.0.0.1',
        'same=1; SameSite=Strict',
        'none=1; SameSite=None',
      ],
    },
  ],
  '/again': [200, { 'set-cookie': ['upper=2', 'late=1', 'empty=now'] }],
  '/no-location': [302, {}],
  '/empty-location': [302, { location: '' }],
  '/query-only': [302, { location: '?q=2' }],
  '/query-only?q=2': [200, {}],
  '/fragment': [302, { location: '/end#there' }],
  '/one-slash': [302, { location: 'http:/end' }],
  '/backslash': [302, { location: '\\end' }],
  '/spaces': [302, { location: '  /end  ' }],
  '/created': [201, { location: '/end' }],
  '/choices': [300, { location: '/end' }],
  '/mail': [302, { location: 'mailto:ann@example.com' }],
  '/204': [204, {}],
  '/304': [304, {}],
  '/close': [200, { connection: 'close' }],
};

const codings: Readonly<Record<string, (text: string) => Buffer>> = { gzip: gzipSync, br: brotliCompressSync, deflate: deflateSync };

export async function startRecordingServer(): Promise<RecordingServer> {
  let recorded: RecordedWebRequest[] = [];
  const connections = new Map<Socket, number>();
  let ports: number[] = [];
  const hostOf = ([host, port]: readonly [string, 0 | 1]): string => `${host}:${ports[port]}`;
  const expandOrigins = (text: string): string =>
    text.replace(
      /\{(\w+)(-host)?\}/g,
      (_, name: string, isHost?: string) => `${isHost ? '' : 'http://'}${hostOf(origins[name] ?? ['', 0])}`,
    );
  const nameOf = (host = ''): string => Object.keys(origins).find((name) => hostOf(origins[name] ?? ['', 0]) === host) ?? host;

  const respond = (request: IncomingMessage, response: ServerResponse): void => {
    const { url = '' } = request;
    const path = url.replace(/\?.*$/, '');
    const [status, fields] = responses[url] ?? responses[path] ?? [200, {}];
    for (const [name, value] of Object.entries(fields))
      response.setHeader(name, typeof value === 'string' ? expandOrigins(value) : [...value]);
    const coding = codings[path.slice(1)];
    const page = `<!doctype html><title>${path}</title><p id=text>${path} says grüße</p>`;
    response.setHeader('content-type', 'text/html; charset=utf-8');
    response.setHeader('cache-control', 'no-store');
    if (coding !== undefined) response.setHeader('content-encoding', path.slice(1));
    response.writeHead(status).end(status === 204 || status === 304 ? undefined : (coding?.(page) ?? page));
  };
  const listener = (request: IncomingMessage, response: ServerResponse): void => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', async () => {
      const { host, cookie = '', 'content-type': type = '' } = request.headers;
      // Skip the requests that browsers make automatically.
      if (request.url !== '/favicon.ico' && request.url !== '/blank') {
        if (!connections.has(request.socket)) connections.set(request.socket, connections.size + 1);
        const connection = connections.get(request.socket) ?? 0;
        const body = await bodyText(Buffer.concat(chunks), type);
        recorded.push({ request: `${request.method} ${nameOf(host)}${request.url}`, cookie, body, connection });
      }
      respond(request, response);
    });
  };
  const servers = [createServer(listener), createServer(listener)];
  for (const server of servers) await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  ports = servers.map((server) => (server.address() as AddressInfo).port);
  return {
    ports,
    urlOf(location) {
      const name = /^\w+/.exec(location)?.[0] ?? '';
      return `http://${hostOf(origins[name] ?? ['', 0])}${location.slice(name.length)}`;
    },
    take() {
      const taken = recorded;
      recorded = [];
      connections.clear();
      return taken;
    },
    close() {
      for (const server of servers) {
        server.closeAllConnections();
        server.close();
      }
    },
  };
}

/** Describes a multipart form by its contents, because each client generates a different boundary. */
async function bodyText(body: Buffer, type: string): Promise<string> {
  if (!type.startsWith('multipart/')) return body.toString('latin1') === '' ? '' : `${type.split(';')[0]} ${body.toString('latin1')}`;
  const form = await new Response(new Uint8Array(body), { headers: { 'content-type': type } }).formData();
  const parts = await Promise.all(
    [...form].map(async ([name, value]) =>
      typeof value === 'string'
        ? `${name}=${value}`
        : `${name}=${value.name}:${value.type}:${Buffer.from(await value.arrayBuffer()).toString('hex')}`,
    ),
  );
  return `multipart ${parts.join(' ')}`;
}
