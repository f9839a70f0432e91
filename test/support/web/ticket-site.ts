// A small stateful site with a form login, CSRF cookies, several ways to create an object, and a socket that insists on
// the order of its messages. Its log is the oracle for replays: a user may work only on objects of the same session.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { requestText } from '../request-body.ts';

export const SITE_PASSWORD = 'right-one-1';

interface Session {
  token: string;
  isMember: boolean;
}

type Reply = [status: number, body?: string | object, headers?: OutgoingHttpHeaders];

const newToken = (): string => `a1${randomBytes(8).toString('hex')}+/=`;
const redirect = (location: string, headers = {}): Reply => [302, '', { location, ...headers }];
const tokenCookie = ({ token }: Session): string => `XSRF-TOKEN=${encodeURIComponent(token)}; Path=/`;
const cookieOf = ({ headers }: IncomingMessage, name: string): string =>
  decodeURIComponent(new RegExp(`${name}=([^;]*)`).exec(headers.cookie ?? '')?.[1] ?? '');

export async function startTicketSite() {
  const sessions = new Map<string, Session>();
  const tickets: { id: string; title: string; owner: Session }[] = [];
  const site = { origin: '', log: [] as string[], losesSessions: false };

  function use(id: unknown, session: Session | undefined): Reply {
    site.log.push(tickets.some((ticket) => ticket.id === String(id) && ticket.owner === session) ? 'own' : 'foreign');
    return [200];
  }

  function create(fields: URLSearchParams, owner: Session): Reply {
    const title = fields.get('title') ?? '';
    if (title !== '' && tickets.some((ticket) => ticket.title === title)) return [200, '<input name="title">'];
    const style = fields.get('style') ?? '';
    const ids: Record<string, string> = { name: `Untitled${tickets.length || ''}.txt`, slug: title.toLowerCase().replaceAll(' ', '-') };
    const id = ids[style] ?? String(tickets.length + 1);
    tickets.push({ id, title, owner });
    const replies: Record<string, Reply> = {
      link: [200, { redirect: `/tickets/${id}` }],
      id: [201, { author: { id: 1 }, id: Number(id) }],
      name: [201, { name: id }],
      header: [201, '', { location: `/tickets/${id}` }],
      hop: redirect(`/tickets/${id}/created`),
      page: redirect('/tickets'),
      table: redirect('/table'),
      silent: [200, '<p>Saved</p>'],
    };
    return replies[style] ?? redirect(`/tickets/${id}`);
  }

  function respond(request: IncomingMessage, body: string): Reply {
    const { pathname, searchParams } = new URL(request.url ?? '', site.origin);
    const route = `${request.method} ${pathname}`;
    const fields = new URLSearchParams(body);
    const session = sessions.get(cookieOf(request, 'sid')) ?? { token: newToken(), isMember: false };
    const loginPage = `<input type="hidden" name="csrf" value="${session.token}"><input name="password">`;
    const isRight = fields.get('password') === SITE_PASSWORD;
    if (route === 'GET /login') {
      sessions.set(`s${sessions.size}`, session);
      return [200, loginPage, { 'set-cookie': `sid=s${sessions.size - 1}` }];
    }
    if (route === 'POST /api/login') return [200, { success: isRight }];
    if (route === 'POST /inline/login') return [200, isRight ? '<p>Welcome</p>' : loginPage];
    if (route === 'POST /back/login') return redirect(isRight ? '/welcome' : '/login');
    if (route === 'GET /welcome') return [200];
    if (route === 'POST /login') {
      if (!isRight || fields.get('csrf') !== session.token) return [200, loginPage];
      Object.assign(session, { isMember: true, token: newToken() });
      return redirect('/home', { 'set-cookie': tokenCookie(session) });
    }
    if (!session.isMember || (site.losesSessions && route === 'GET /inbox')) return redirect('/login');
    if (route === 'POST /tickets') return create(fields, session);
    if (route === 'GET /tickets') return [200, tickets.map(({ id, title }) => `<a href="/tickets/${id}">${title}</a>`).join('')];
    if (route === 'GET /table')
      return [200, tickets.map(({ id, title }) => `<tr><td>${title}<td><form action="/tickets/${id}/comments">`).join('')];
    if (route === 'GET /api/tickets') return [200, tickets.map(({ id, title }) => ({ id, title }))];
    if (route === 'GET /token') return [200, { token: `page-${session.token}` }];
    if (route === 'GET /authorize') return redirect(`/callback?code=${encodeURIComponent(`code-${session.token}`)}`);
    if (route === 'GET /callback' || route.endsWith('/created')) return redirect('/home');
    if (route === 'POST /like') {
      const token = request.headers['x-xsrf-token'] ?? fields.get('code') ?? cookieOf(request, 'page');
      site.log.push(String(token).endsWith(session.token) ? 'own' : 'foreign');
    }
    if (route === 'POST /comments') return use(body.startsWith('{') ? JSON.parse(body).ticketId : fields.get('ticket_id'), session);
    if (route === 'GET /go') return use(searchParams.get('next')?.replace('/tickets/', ''), session);
    return route.endsWith('/comments') ? use(pathname.split('/')[2], session) : [200, '<p>Page</p>'];
  }

  const server = createServer(async (request, response) => {
    const [status, body = '', headers] = respond(request, await requestText(request));
    response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body));
  });
  new WebSocketServer({ server }).on('connection', (socket, request) => {
    const session = sessions.get(cookieOf(request, 'sid'));
    const channel = newToken();
    let isAccepted = false;
    socket.on('message', (data) => {
      const message = JSON.parse(String(data));
      if (session?.isMember && message.auth === session.token) {
        setTimeout(() => {
          isAccepted = true;
          socket.send('{"auth":"ok"}');
        }, 20);
      } else if (!isAccepted) socket.close();
      else if (message.type === 'open') socket.send(JSON.stringify({ id: message.id, result: { channel } }));
      else if (message.channel === channel) use(request.url?.split('/')[2], session);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  site.origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return site;
}
