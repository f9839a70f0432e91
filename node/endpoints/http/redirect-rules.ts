// Derives from a journey what it implies about the redirects of each request.

import type { HttpCallOptions } from '../../plan/http-call-schema.ts';
import { includesRedirect } from '../../protocols/http/destination.ts';
import { isLoginPage } from '../../stats/metrics/journey-metrics.ts';
import type { HttpOptions } from './options.ts';

/** Returns `redirected` for a request that has neither that key nor `endsAt`. */
export function impliedRedirected(options: HttpOptions, request: HttpCallOptions): boolean | undefined {
  const allowsRedirect = includesRedirect(request.expect ?? request.checks?.flatMap(({ status }) => status ?? []));
  return allowsRedirect ? undefined : options.redirected;
}

const LOGOUT = /(?<![a-z])(log|sign)[-_ ]?(out|off)(?![a-z])/i;

/** Returns a function that takes the requests of a journey in order, and tells whether each lies between a login and a logout. */
export function createLoginTracker(): (request: HttpCallOptions, method: string) => boolean {
  let isLoggedIn = false;
  return ({ name = '', url }, method) => {
    const isLogin = isLoginPage(name) || isLoginPage(url);
    if (LOGOUT.test(`${name} ${url}`)) isLoggedIn = false;
    else if (isLogin && method !== 'GET') isLoggedIn = true;
    return isLoggedIn && !isLogin;
  };
}
