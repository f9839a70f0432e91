// Fetches the session at startup, when the run changes (permissions may differ) and when the connection is lost (the
// login may have expired). It retries until it succeeds, one request at a time, and redirects to the login page on a
// 401.

import { ApiProblem, api } from './api.ts';
import { after } from './browser.ts';
import { change } from './model.ts';

const RETRY_MS = 3000;

let isAsking = false;

export function askSession(): void {
  if (isAsking) return;
  isAsking = true;
  api.session().then(
    (session) => {
      isAsking = false;
      change({ session });
    },
    (error: unknown) => {
      if (error instanceof ApiProblem && error.status === 401) location.assign('/login');
      else
        after(RETRY_MS, () => {
          isAsking = false;
          askSession();
        });
    },
  );
}
