// The script falls back on a test account, because it never got the shell's own USER.

import http from 'k6/http';

export const options = { vus: 2, iterations: 6, thresholds: { http_req_failed: ['rate==0'] } };

export default function () {
  http.get(`${__ENV.SERVICE}/accounts/${__ENV.USER || 'test-account'}`);
}
