// Fetches the session at startup, when the run changes (permissions may differ) and when the connection is lost (the
// login may have expired). It retries until it succeeds, one request at a time, and redirects to the login page on a
// 401.

import { ApiError, api } from './api.ts';
import { after } from './browser.ts';
import { updateModel } from './model.ts';

const RETRY_MS = 3000;

let isFetching = false;

export function refreshSession(): void {
  if (isFetching) return;
  isFetching = true;
  api.session().then(
    (session) => {
      isFetching = false;
      updateModel({ session });
    },
    (error: unknown) => {
      if (error instanceof ApiError && error.status === 401) location.assign('/login');
      else
        after(RETRY_MS, () => {
          isFetching = false;
          refreshSession();
        });
    },
  );
}
