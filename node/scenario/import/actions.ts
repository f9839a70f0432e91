// Tells apart the requests of a recording that read, that change something, and that log in.

import { isLoginPage } from '../../stats/metrics/journey-metrics.ts';
import { fieldsOfPage } from './page-values.ts';
import type { RecordedRequest } from './recording.ts';
import type { Sender } from './value-origins.ts';
import { isPasswordField, routeOf } from './value-shapes.ts';

const SIGN_UP = /regist|sign.?up|join|create|add/i;

/** Returns the names of the fields of a form or of JSON. */
function fieldNamesOf({ body }: RecordedRequest): string[] {
  if (body === null || 'path' in body) return [];
  if ('parts' in body) return body.parts.map(({ name }) => name);
  if (!/^\s*[[{]/.test(body.text)) return [...new URLSearchParams(body.text).keys()];
  return [...body.text.matchAll(/"([\w.-]{1,64})"\s*:/g)].map(([, name = '']) => name);
}

/** A password is also sent to create an account, so only the first one counts as a login without a telling address. */
export function sendersOf(requests: readonly RecordedRequest[]): Sender[] {
  let hasLogin = false;
  const actionOf = (request: RecordedRequest, hasPassword: boolean): Sender['action'] => {
    if (/^(GET|HEAD|OPTIONS)$/.test(request.method)) return 'read';
    const page = routeOf(request.url).split('/').findLast(Boolean) ?? '';
    const isFirstPassword = !hasLogin && !SIGN_UP.test(page) && hasPassword;
    const isLogin = isFirstPassword || page === 'token' || isLoginPage(`/${page}`);
    hasLogin ||= isLogin;
    return isLogin ? 'login' : 'change';
  };
  const takesPassword = new Map<string, boolean>();
  return requests.map((request) => {
    const fields = fieldNamesOf(request);
    const passwordFields = fields.filter((name) => takesPassword.get(name));
    for (const [name, isPassword] of fieldsOfPage(request.response?.text ?? '')) takesPassword.set(name, isPassword);
    const hasPassword = passwordFields.length > 0 || fields.some(isPasswordField);
    return { route: routeOf(request.url), action: actionOf(request, hasPassword), passwordFields };
  });
}
