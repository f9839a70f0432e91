// Tests how the proxy variables are read, and which destinations bypass the proxy.

import { assert, expect, it } from 'vitest';
import { credentialsOf, proxySettings, tunnelProxyFor } from '../../../node/base/proxy-settings.ts';

const parse = (variables: Readonly<Record<string, string>>) => proxySettings((name) => variables[name]);

function proxyOf(variables: Readonly<Record<string, string>>, host = 'api.example'): URL | null {
  const settings = parse(variables);
  assert(settings.ok && settings.value !== null);
  return tunnelProxyFor(settings.value, host, 443);
}

it.each([
  ['proxy.example:3128', 'http://proxy.example:3128', null],
  [' https://[fd00::1]:8443/\n', 'https://[fd00::1]:8443', null],
  ['me:p@ss%2F@proxy.example', 'http://proxy.example', 'me:p@ss/'],
])('accepts the address %j', (address, origin, credentials) => {
  const proxy = proxyOf({ https_proxy: address, HTTPS_PROXY: 'other.example' })!;
  expect([proxy.origin, credentialsOf(proxy)]).toEqual([origin, credentials]);
});

it.each([
  'http://',
  'me:secret@proxy:port',
  'ftp://me:secret@proxy',
  'http://me:12/secret@proxy',
  'http://me:secret%@proxy',
  'http//proxy',
  'a b',
  'proxy:0',
])('refuses the address %s without repeating it', (address) => {
  const parsed = parse({ HTTPS_PROXY: address });
  expect(parsed).toMatchObject({ problems: [{ message: expect.stringContaining('HTTPS_PROXY'), hint: expect.any(String) }] });
  expect(JSON.stringify(parsed)).not.toContain('secret');
});

it.each([
  ['*', 'api.example', true],
  ['a, Corp.example', 'api.corp.example', true],
  ['corp.example', 'notcorp.example', false],
  ['*.corp.example', 'corp.example', true],
  ['corp.example:443', 'api.corp.example', true],
  ['corp.example:8443', 'corp.example', false],
  ['192.168.49.7/24', '192.168.49.255', true],
  ['192.168.49.0/24', '192.168.50.0', false],
  ['10.0.0.1-10.0.0.9', '10.0.0.9', true],
  ['10.*;<local>', '10.2.3.4', true],
  ['192.168.*.*', '192.168.3.4', true],
  ['192.168.*', '192.169.3.4', false],
  ['*.local, 172.16/12', '172.31.0.1', true],
  ['"a|*corp.example"', 'api.corp.example', true],
  ['https://corp.example/', 'corp.example', true],
  ['corp.example.', 'corp.example', true],
  ['*.', 'corp.example', false],
  ['', '[::1]', true],
])('NO_PROXY=%s bypasses the proxy for %s: %s', (list, host, isDirect) => {
  expect(proxyOf({ HTTPS_PROXY: 'proxy.example', NO_PROXY: list }, host) === null).toBe(isDirect);
});
