// Tests how --host is converted for URLs and mesh addresses.

import { expect, it } from 'vitest';
import { parseHost } from '../../../../node/app/launch/host.ts';

it.each([
  ['load.example.org', 'load.example.org', '/dns/load.example.org', '0.0.0.0', false],
  ['203.0.113.7', '203.0.113.7', '/ip4/203.0.113.7', '0.0.0.0', false],
  ['2001:db8::7', '[2001:db8::7]', '/ip6/2001:db8::7', '::', false],
  ['[2001:db8::7]', '[2001:db8::7]', '/ip6/2001:db8::7', '::', false],
  ['::1', '[::1]', '/ip6/::1', '::', true],
  ['127.0.0.1', '127.0.0.1', '/ip4/127.0.0.1', '0.0.0.0', true],
  ['localhost', 'localhost', '/dns/localhost', '0.0.0.0', true],
  // Names that only start like a loopback address.
  ['127.example.org', '127.example.org', '/dns/127.example.org', '0.0.0.0', false],
  ['localhost.example.org', 'localhost.example.org', '/dns/localhost.example.org', '0.0.0.0', false],
])('%s', (text, urlHost, multiaddrPrefix, listenHost, isLoopback) => {
  expect(parseHost(text)).toMatchObject({ urlHost, multiaddrPrefix, listenHost, isLoopback });
  expect(URL.parse(`http://${urlHost}:4002/x`)?.port).toBe('4002');
});

it.each(['http://load.example.org', 'load.example.org:4001', '[203.0.113.7]', '[::1]:4001', 'fe80::1%eth0', '', 'a b'])(
  '%j is not a valid host',
  (text) => expect(parseHost(text)).toBeNull(),
);
