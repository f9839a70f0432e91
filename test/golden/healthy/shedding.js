// A rate limiter refuses every fourth request with 503, and the threshold on the script's own rate allows up to half.

import { sleep } from 'k6';
import http from 'k6/http';
import { Rate } from 'k6/metrics';

const refused = new Rate('refused');

export const options = { vus: 4, duration: '6s', thresholds: { refused: ['rate<0.5'] } };

export default function () {
  refused.add(http.get(`${__ENV.SERVICE}/limited`).status !== 200);
  sleep(0.2);
}
