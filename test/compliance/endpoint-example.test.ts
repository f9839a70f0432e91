// Checks that the example in "Add an endpoint type" passes the compliance suite, and that the page shows the current file.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { EndpointType } from '../../node/api/endpoint.ts';
import { endpointType } from '../../node/endpoints/examples/tcp-connect.ts';
import { endpointCompliance } from './endpoint.ts';

const read = (path: string): string => readFileSync(new URL(`../../node/endpoints/${path}`, import.meta.url), 'utf8');

endpointCompliance(endpointType as EndpointType<unknown>, {
  behavior: (port) => ({ target: `127.0.0.1:${port}`, every: '20ms', timeout: '300ms' }),
  expectedMetric: 'tcp_connect_duration',
  isConnectOnly: true,
});

it('matches its listing in docs/extending.md', () => {
  const listing = /<!-- example: (\S+) -->\n```ts\n([\s\S]*?)```/.exec(read('../../docs/extending.md'));
  expect(listing?.[2]).toBe(read(listing?.[1] ?? ''));
});
