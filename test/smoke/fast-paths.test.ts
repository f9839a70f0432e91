// Damages what each fast path relies on, as another Node or a sandbox could, and checks that exactly the affected paths
// report their fallback. Also tests the fallbacks that have no test beside their fast path.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { type AddressInfo, Socket } from 'node:net';
import type Koffi from 'koffi';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { EndpointType } from '../../node/api/endpoint.ts';
import { DISABLE_VARIABLE, FAST_PATH_NAMES } from '../../node/base/fast-paths/fast-path.ts';
import { needFor } from '../support/prerequisites.ts';

// Each test loads the modules again, because they keep the results of their self-tests.
beforeEach(() => void vi.resetModules());
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.doUnmock('node:net');
});

async function activeFallbacks(): Promise<string[]> {
  const { fastPathChecks } = await import('../../node/app/doctor/fast-paths.ts');
  return fastPathChecks.filter(({ probe }) => probe().detail.startsWith('fallback: ')).map(({ name }) => name);
}

/** Makes a native function return a fixed value without doing anything, or removes it. */
function damageFunction(name: string, result: number | 'missing'): void {
  const koffi: typeof Koffi = createRequire(import.meta.url)('koffi');
  const { load } = koffi;
  vi.spyOn(koffi, 'load').mockImplementation((path) => {
    const library = load(path);
    const func = (declaration: string, ...types: unknown[]) => {
      if (!declaration.includes(name)) return Reflect.apply(library.func, library, [declaration, ...types]);
      if (result === 'missing') throw new Error(`Cannot find function '${name}'`);
      return () => result;
    };
    return { func } as typeof library;
  });
}

const linux = needFor(process.platform === 'linux' ? '' : 'needs Linux');

describe.skipIf(linux.isMissing)(linux.title('the self-tests'), () => {
  it('all pass on this Node', async () => {
    expect(await activeFallbacks()).toEqual([]);
  });

  it.each([
    ['sendmmsg', -1, ['packets']],
    ['recvmmsg', 1, ['packets']],
    ['timerfd_create', 'missing', ['packets']],
    ['SHA1_Transform', 'missing', ['srtp', 'dtls']],
    ['SHA1_Update', 0, ['srtp', 'dtls']],
    ['DTLS_set_timer_cb', 'missing', ['dtls']],
    ['SSL_set_tlsext_use_srtp', 0, ['dtls']],
    ['BIO_write', 0, ['dtls', 'tls', 'tls-auth']],
    ['X509_STORE_add_cert', 1, ['tls', 'tls-auth']],
    ['X509_verify_cert', 1, ['tls', 'tls-auth']],
    ['SSL_CTX_set_cert_verify_callback', 0, ['dtls', 'tls', 'tls-auth']],
    ['getnameinfo', 0, ['dns']],
    ['inflateReset', 0, ['gzip']],
  ] as const)('notice that %s is %s', async (name, result, fallbacks) => {
    damageFunction(name, result);
    expect(await activeFallbacks()).toEqual(fallbacks);
  });

  it.each(['--tls-keylog=keys.txt', '--trace-tls'])('leave TLS to Node if it runs with %s', async (flag) => {
    vi.stubEnv('NODE_OPTIONS', `--no-warnings ${flag}`);
    expect(await activeFallbacks()).toEqual(['tls', 'tls-auth']);
  });

  it('notice sockets without a handle', async () => {
    vi.spyOn(Socket.prototype, 'connect').mockReturnThis();
    expect(await activeFallbacks()).toEqual(['sockets', 'proxy']);
  });

  it.each([
    ['ignores its read buffer', { onread: undefined }],
    ['does not start to read', { manualStart: true }],
    ['cannot be half open', { allowHalfOpen: false }],
  ])('notice a moved socket that %s', async (_, overrides: object) => {
    class ChangedSocket extends Socket {
      constructor(options?: object) {
        super({ ...options, ...overrides });
      }
    }
    vi.doMock('node:net', async (original) => ({ ...(await original<object>()), Socket: ChangedSocket }));
    expect(await activeFallbacks()).toEqual(['proxy']);
  });

  it('notice a Node that rejects the flags', async () => {
    vi.spyOn(process, 'execPath', 'get').mockReturnValue('false');
    expect(await activeFallbacks()).toEqual(['v8-flags']);
  });
});

describe('without any fast path', () => {
  beforeEach(() => void vi.stubEnv(DISABLE_VARIABLE, 'all'));

  it('doctor shows every fallback', async () => {
    expect(await activeFallbacks()).toEqual(FAST_PATH_NAMES);
  });

  it('an HTTP user reaches a server by its name', async () => {
    const server = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    const { endpointType } = await import('../../node/endpoints/http/index.ts');
    const { createEndpointHarness } = await import('../compliance/endpoint-harness.ts');
    const options = endpointType.options.parse({
      requests: [{ url: `http://localhost:${(server.address() as AddressInfo).port}/` }],
      think: '10ms',
    });
    const harness = await createEndpointHarness(endpointType as EndpointType<unknown>, options, endpointType.targets(options), 'users');
    const user = harness.run(20_000);
    await once(server, 'request');
    await once(server, 'request');
    user.abort('leave');
    await user.ended;
    await harness.close();
    expect([harness.failures, harness.broken]).toEqual([[], []]);
  });

  it('media uses the portable cipher and node:dgram', async () => {
    const { fastestCipher } = await import('../../node/protocols/media/openssl-ciphers.ts');
    const { portableCipher } = await import('../../node/protocols/media/codec/srtp-cipher.ts');
    const { createUdpNetwork } = await import('../../node/protocols/media/udp/network.ts');
    expect([fastestCipher(), createUdpNetwork({ nowMs: () => 0 }).kind]).toEqual([portableCipher, 'dgram']);
  });

  it('tuning is left out without an error', async () => {
    const { createGcTrigger } = await import('../../node/base/gc-trigger.ts');
    const { bulkRoomBytes } = await import('../../node/adapters/mesh/socket.ts');
    createGcTrigger('minor', 1).addGarbage(1);
    expect(bulkRoomBytes({ localAddress: '127.0.0.1', remoteAddress: '127.0.0.2' } as Socket)).toBe(Number.POSITIVE_INFINITY);
  });
});
