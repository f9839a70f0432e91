// Tests the SIP stack over loopback sockets: calls over each transport, TCP framing, stray and forged messages,
// registration, redirects, rejections and shutdown. Timer behavior is tested in virtual time in
// test/unit/protocols/sip/transaction/transcripts.test.ts.

import { createHash } from 'node:crypto';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import type { SipRegistrationEvent, SipRequestResult, SipTransportName } from '../../../node/protocols/sip/types.ts';
import { secureContextOf } from '../../../node/protocols/tls/secure-context.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { closeAll, type Endpoint, HOST, startEndpoint, tcpPeer, udpPeer } from '../../support/sip/sipstack-loopback.ts';
import { peerRequest, readHeader, readTag, replyText, SDP } from '../../support/sip/sipstack-wire.ts';
import { until } from '../../support/until.ts';

afterEach(closeAll);

const uriOf = ({ port }: Endpoint, transport: SipTransportName = 'udp', user = 'someone'): string =>
  `sip:${user}@${HOST}:${port}${transport === 'udp' ? '' : `;transport=${transport}`}`;

const sendOptions = (endpoint: Endpoint, target: string): Promise<SipRequestResult> =>
  new Promise((resolve) => endpoint.agent.request({ method: 'OPTIONS', target, onResult: resolve }));

describe('a call', () => {
  it.each(['udp', 'tcp', 'tls'] as const)('is established, carries in-dialog requests and is hung up over %s', async (transport) => {
    const tls = transport === 'tls' ? { ...selfSigned(), isVerified: true } : undefined;
    const stack =
      tls === undefined ? {} : { tls: { ...tls, secureContext: secureContextOf({ ca: tls.cert }, () => expect.unreachable()) } };
    const caller = await startEndpoint({ transport, stack });
    const callee = await startEndpoint({ transport, stack });
    const call = caller.invite(uriOf(callee, transport));
    await caller.waitForEvent('answered 200');
    await callee.waitForEvent('answered 200');
    call.options();
    await caller.waitForEvent('response OPTIONS 200');
    call.info('text/plain', 'hello');
    await callee.waitForEvent('info');
    call.reinvite(SDP);
    await caller.waitForEvent('response INVITE 200');
    callee.incoming[0]?.update(SDP);
    await callee.waitForEvent('response UPDATE 200');
    callee.incoming[0]?.hangUp();
    await caller.waitForEvent('ended by remote');
    await callee.waitForEvent('ended by local');
    expect([...caller.counts.keys(), ...callee.counts.keys()]).toEqual([]);
    expect(caller.stack.gauges().calls + callee.stack.gauges().calls).toBe(0);
    // One connection in each direction, because in-dialog requests go to the Contact.
    expect(caller.stack.gauges().connections).toBe(transport === 'udp' ? 0 : 2);
  });

  it('fails over TLS when the certificate is not trusted', async () => {
    const callee = await startEndpoint({ transport: 'tls', stack: { tls: { ...selfSigned(), isVerified: true } } });
    const caller = await startEndpoint({ transport: 'tls', stack: { tls: { isVerified: true } } });
    caller.invite(uriOf(callee, 'tls'));
    await until('the call has failed', () => caller.events.length > 0);
    expect(caller.events).toEqual(['failed transport DEPTH_ZERO_SELF_SIGNED_CERT']);
    expect(caller.counts.get('connect-failed')).toBe(1);
    expect(caller.stack.gauges()).toMatchObject({ calls: 0, connections: 0 });
  });

  it('succeeds over TLS without certificate verification, and responses use the same connection', async () => {
    const callee = await startEndpoint({ transport: 'tls', stack: { tls: { ...selfSigned(), isVerified: true } } });
    const caller = await startEndpoint({ transport: 'tls', stack: { tls: { isVerified: false } } });
    caller.invite(uriOf(callee, 'tls'));
    await caller.waitForEvent('answered 200');
    expect(callee.stack.gauges().connections).toBe(1);
    expect(caller.counts.get('local-port-taken')).toBeUndefined();
  });

  it.each(['udp', 'tls'] as const)('succeeds over TLS when another socket has the TCP port of a phone on %s', async (transport) => {
    const callee = await startEndpoint({ transport: 'tls', stack: { tls: { ...selfSigned(), isVerified: true } } });
    const caller = await startEndpoint({ transport, stack: { tls: { isVerified: false } } });
    const occupant = createServer();
    onTestFinished(() => void occupant.close());
    // An error means that the port is taken already.
    await new Promise((resolve) => occupant.once('listening', resolve).once('error', resolve).listen(caller.port, HOST));
    caller.invite(uriOf(callee, 'tls'));
    await until('the call is answered or has failed', () => caller.events.some((event) => /^(answered|failed)/.test(event)));
    expect(caller.events).toContain('answered 200');
    expect(caller.counts.get('connect-failed')).toBeUndefined();
    expect(caller.counts.get('local-port-taken')).toBe(1);
  });

  it.each(['supported', 'required'] as const)(
    'uses reliable provisional responses in both directions when 100rel is %s',
    async (reliableProvisionals) => {
      const agent = { reliableProvisionals };
      const onInvite = (call: Endpoint['incoming'][number]): void => {
        call.ring(183, { isReliable: true, sdp: SDP });
        call.ring(180, { isReliable: true });
        call.answer(SDP);
      };
      const one = await startEndpoint({ agent, onInvite });
      const other = await startEndpoint({ agent, onInvite });
      for (const [caller, callee] of [
        [one, other],
        [other, one],
      ] as const) {
        const call = caller.invite(uriOf(callee));
        await until('the call is answered', () => call.state() === 'established');
        call.hangUp();
        await until('the call has ended', () => call.state() === 'over');
        expect(caller.events.slice(0, 2)).toEqual(['ringing 183 reliable', 'answered 200']);
        caller.events.length = 0;
        await until('the call has ended at the callee', () => callee.events.some((event) => event.startsWith('ended')));
        callee.events.length = 0;
      }
      expect(one.counts.size + other.counts.size).toBe(0);
    },
  );
});

describe('responses', () => {
  it('responds to OPTIONS with 200, or 404 for an unknown user', async () => {
    const endpoint = await startEndpoint();
    expect(await sendOptions(await startEndpoint(), uriOf(endpoint))).toMatchObject({ status: 200, cause: null });
    expect(await sendOptions(await startEndpoint(), uriOf(endpoint, 'udp', 'nobody'))).toMatchObject({ status: 404 });
  });

  it('follows a redirect to the highest-priority contact', async () => {
    const caller = await startEndpoint();
    const last = await startEndpoint();
    const contact: [string, string] = ['Contact', `<sip:x@${HOST}:1>;q=0.1, <${uriOf(last)}>;q=0.9`];
    const first = await startEndpoint({ onInvite: (call) => call.reject(302, 'Moved', [contact]) });
    caller.invite(uriOf(first));
    await caller.waitForEvent('answered 200');
    expect(last.incoming).toHaveLength(1);
  });

  it('bypasses the proxy when redirected to an IP address', async () => {
    const last = await startEndpoint();
    const proxy = await startEndpoint({ onInvite: (call) => call.reject(302, 'Moved', [['Contact', `<${uriOf(last)}>`]]) });
    const caller = await startEndpoint({ agent: { outboundProxy: `sip:${HOST}:${proxy.port};lr` } });
    caller.invite('sip:someone@example.com');
    await caller.waitForEvent('answered 200');
    expect(last.incoming).toHaveLength(1);
  });

  it('stops a redirect loop', async () => {
    const caller = await startEndpoint();
    const looping: Endpoint = await startEndpoint({ onInvite: (call) => call.reject(302, 'Moved', [['Contact', `<${uriOf(looping)}>`]]) });
    caller.invite(uriOf(looping));
    await caller.waitForEvent('failed redirect-limit 302 Moved');
    expect(looping.incoming).toHaveLength(6);
  });

  it('reports a 503 with its Retry-After', async () => {
    const rejecting = await startEndpoint({ onInvite: (call) => call.reject(503, undefined, [['Retry-After', '7 (later)']]) });
    const caller = await startEndpoint({ onEvent: (event) => void failures.push(event) });
    const failures: unknown[] = [];
    caller.invite(uriOf(rejecting));
    await until('the call has failed', () => failures.length > 0);
    expect(failures.at(-1)).toMatchObject({ kind: 'failed', cause: 'unavailable', status: 503, retryAfterMs: 7000 });
  });
});

const md5 = (text: string): string => createHash('md5').update(text).digest('hex');

/** Returns the nonce of a request with valid credentials for a1:secret (RFC 7616, section 3.4), or null if they are missing or wrong. */
function verifiedNonce(text: string): string | null {
  const credentials = readHeader(text, 'Authorization');
  const field = (name: string): string => new RegExp(`[ ,]${name}="?([^",]+)`).exec(credentials)?.[1] ?? '';
  const [method = '', uri = ''] = text.split(' ');
  const secret = md5(`a1:${field('realm')}:secret`);
  const proof = md5(`${secret}:${field('nonce')}:${field('nc')}:${field('cnonce')}:auth:${md5(`${method}:${uri}`)}`);
  return field('uri') === uri && proof === field('response') ? field('nonce') : null;
}

describe('a registration', () => {
  it('extends its expiry after 423, authenticates, refreshes with cached credentials, and handles a stale nonce', async () => {
    const endpoint = await startEndpoint({ agent: { auth: { user: 'a1', password: 'secret' } } });
    let nonce = 'first';
    const challenge = (isStale: boolean) => ({
      headers: [`WWW-Authenticate: Digest realm="r", nonce="${nonce}", algorithm=MD5, qop="auth"${isStale ? ', stale=true' : ''}`],
    });
    const registrar = await udpPeer(endpoint.port, (text, peer) => {
      const verified = verifiedNonce(text);
      const expiresS = Number(readHeader(text, 'Expires'));
      if (expiresS > 0 && expiresS < 600) peer.send(replyText(text, 423, { headers: ['Min-Expires: 600'] }));
      else if (verified !== nonce) peer.send(replyText(text, 401, challenge(verified !== null)));
      else peer.send(replyText(text, 200, { headers: [`Contact: ${readHeader(text, 'Contact').replace(/expires=\d+/, 'expires=1')}`] }));
    });
    const events: SipRegistrationEvent[] = [];
    const registration = endpoint.agent.register({
      registrar: `sip:${HOST}:${registrar.port}`,
      expiresS: 60,
      refreshFraction: 0.05,
      onState: (event) => void events.push(event),
    });
    await until('it was refreshed', () => events.length === 2);
    nonce = 'second';
    await until('it was refreshed with the new nonce', () => events.length >= 4);
    registration.unregister();
    await until('it is unregistered', () => events.at(-1)?.kind === 'unregistered');
    expect(events[0]).toMatchObject({ kind: 'registered', expiresS: 1, isRefresh: false, challenges: 1 });
    expect(events[1]).toMatchObject({ kind: 'registered', isRefresh: true, challenges: 0 });
    expect(events.filter((event) => event.kind === 'registered' && event.isRefresh && event.challenges === 1)).toHaveLength(1);
    expect(events.at(-1)).toMatchObject({ status: 200 });
    expect(registrar.received.filter((text) => readHeader(text, 'Expires') === '60')).toHaveLength(1);
    expect(new Set(registrar.received.map((text) => readHeader(text, 'Call-ID'))).size).toBe(1);
  });

  it('fails without looping when the password is wrong', async () => {
    const endpoint = await startEndpoint({ agent: { auth: { user: 'a1', password: 'wrong' } } });
    let challengeCount = 0;
    const registrar = await udpPeer(endpoint.port, (text, peer) => {
      peer.send(replyText(text, 401, { headers: [`WWW-Authenticate: Digest realm="r", nonce="n${++challengeCount}", qop="auth"`] }));
    });
    const events: SipRegistrationEvent[] = [];
    endpoint.agent.register({ registrar: `sip:${HOST}:${registrar.port}`, expiresS: 60, onState: (event) => void events.push(event) });
    await until('it has failed', () => events.length > 0);
    expect(events).toMatchObject([{ kind: 'failed', cause: 'auth-rejected', status: 401 }]);
    expect(challengeCount).toBe(3);
  });

  it('authenticates again when nonces are single-use', async () => {
    const endpoint = await startEndpoint({ agent: { auth: { user: 'a1', password: 'secret' } } });
    let challengeCount = 0;
    const registrar = await udpPeer(endpoint.port, (text, peer) => {
      const isKnown = challengeCount > 1 && verifiedNonce(text) === `n${challengeCount}`;
      const challenge = `WWW-Authenticate: Digest realm="r", nonce="n${isKnown ? challengeCount : ++challengeCount}", qop="auth"`;
      peer.send(isKnown ? replyText(text, 200) : replyText(text, 401, { headers: [challenge] }));
    });
    const events: SipRegistrationEvent[] = [];
    endpoint.agent.register({ registrar: `sip:${HOST}:${registrar.port}`, expiresS: 60, onState: (event) => void events.push(event) });
    await until('it is answered', () => events.length > 0);
    expect(events).toMatchObject([{ kind: 'registered', challenges: 2 }]);
  });

  it('is renewed when the connection for incoming calls breaks', async () => {
    const endpoint = await startEndpoint({ transport: 'tcp' });
    const connections: Socket[] = [];
    const registrar = createServer((socket) => {
      connections.push(socket);
      socket.on('data', (text) => socket.write(replyText(String(text), 200)));
    });
    await new Promise<void>((resolve) => registrar.listen(0, HOST, resolve));
    const { port } = registrar.address() as AddressInfo;
    const events: SipRegistrationEvent[] = [];
    endpoint.agent.register({
      registrar: `sip:${HOST}:${port};transport=tcp`,
      expiresS: 600,
      onState: (event) => void events.push(event),
    });
    await until('it is registered', () => events.length === 1);
    connections[0]?.destroy();
    await until('it is registered again', () => events.length === 3);
    expect(events).toMatchObject([{ kind: 'registered', isRefresh: false }, { kind: 'lost' }, { kind: 'registered', isRefresh: true }]);
    expect(connections).toHaveLength(2);
    connections[1]?.destroy();
    registrar.close();
  });
});

describe('strangers', () => {
  it('a forged BYE gets 481, is counted, and does not end the call', async () => {
    const callee = await startEndpoint();
    const caller = await udpPeer(callee.port);
    const unknownPeer = await udpPeer(callee.port);
    const uri = uriOf(callee);
    const invite = { uri, at: `${HOST}:${caller.port}` };
    caller.send(peerRequest('INVITE', { ...invite, body: SDP }));
    const dialog = { uri, callId: 'call', fromTag: 'peer', toTag: readTag(await caller.waitForMessage('SIP/2.0 200'), 'To') };
    caller.send(peerRequest('ACK', { ...invite, ...dialog, branch: 'z9hG4bK-ack' }));
    await callee.waitForEvent('answered 200');
    const forge = (part: object): void =>
      unknownPeer.send(
        peerRequest('BYE', { at: `${HOST}:${unknownPeer.port}`, ...dialog, cseq: 9, branch: `z9hG4bK-${Object.keys(part)}`, ...part }),
      );
    forge({ fromTag: 'guess' });
    forge({ callId: 'guess' });
    forge({ toTag: 'guess' });
    await unknownPeer.waitForMessage('SIP/2.0 481', 2);
    expect(callee.counts).toEqual(
      new Map([
        ['forged', 2],
        ['stray-request', 1],
      ]),
    );
    expect(callee.stack.gauges().calls).toBe(1);
    caller.send(peerRequest('BYE', { ...invite, ...dialog, cseq: 2 }));
    expect(readHeader(await caller.waitForMessage('SIP/2.0 200', 1), 'CSeq')).toBe('2 BYE');
    expect(callee.events).toEqual(['answered 200', 'ended by remote']);
  });

  it('a response with a second Via is discarded (8.1.3.3)', async () => {
    const endpoint = await startEndpoint();
    const peer = await udpPeer(endpoint.port, (text, self) => {
      const other = `Via: SIP/2.0/UDP ${HOST}:9;branch=z9hG4bK-other\r\n`;
      self.send(replyText(text, 603).replace('From: ', `${other}From: `));
      self.send(replyText(text, 200));
    });
    expect(await sendOptions(endpoint, `sip:${HOST}:${peer.port}`)).toMatchObject({ status: 200 });
    expect(endpoint.counts.get('stray-response')).toBe(1);
  });

  it('stray responses, stray ACKs and garbage are counted by kind and leave no state', async () => {
    const endpoint = await startEndpoint();
    const unknownPeer = await udpPeer(endpoint.port);
    const at = `${HOST}:${unknownPeer.port}`;
    unknownPeer.send(replyText(peerRequest('INVITE', { at }), 200));
    unknownPeer.send(peerRequest('ACK', { at, uri: uriOf(endpoint), toTag: 'x' }));
    unknownPeer.send('\r\n\r\n');
    unknownPeer.send('not sip at all\r\n\r\n');
    unknownPeer.send(Buffer.alloc(600, 0xff));
    unknownPeer.send(peerRequest('OPTIONS', { at, uri: uriOf(endpoint) }).replace(/^Call-ID: .*\r\n/m, ''));
    for (const kind of ['stray-response', 'stray-ack', 'keep-alive']) await endpoint.waitForCount(kind);
    expect(await sendOptions(endpoint, uriOf(endpoint))).toMatchObject({ status: 200 });
    expect([...endpoint.counts].filter(([kind]) => kind.startsWith('malformed-')).reduce((sum, [, count]) => sum + count, 0)).toBe(3);
    expect(await unknownPeer.waitForMessage('SIP/2.0 400')).toContain('CSeq: 1 OPTIONS');
    expect(endpoint.stack.gauges().calls).toBe(0);
  });
});

describe('TCP', () => {
  const requestOf = (endpoint: Endpoint, port: number, cseq: number): string =>
    peerRequest('OPTIONS', { at: `${HOST}:${port}`, uri: uriOf(endpoint, 'tcp'), transport: 'TCP', cseq });

  it('parses fragmented and coalesced messages', async () => {
    const endpoint = await startEndpoint({ transport: 'tcp' });
    const peer = await tcpPeer(endpoint.port);
    for (const byte of Buffer.from(requestOf(endpoint, peer.port, 1))) {
      peer.send(Buffer.of(byte));
      await new Promise((resolve) => setImmediate(resolve));
    }
    await peer.waitForMessage('SIP/2.0 200');
    peer.send([2, 3, 4].map((cseq) => requestOf(endpoint, peer.port, cseq)).join('\r\n'));
    await peer.waitForMessage('SIP/2.0 200', 3);
    expect(peer.received.map((text) => readHeader(text, 'CSeq'))).toEqual([1, 2, 3, 4].map((cseq) => `${cseq} OPTIONS`));
    expect(endpoint.stack.gauges()).toMatchObject({ connections: 1, transactions: 0 });
  });

  it('rejects an oversized message before reading it, and closes the connection', async () => {
    const endpoint = await startEndpoint({ transport: 'tcp', stack: { limits: { messageBytes: 4096 } } });
    const peer = await tcpPeer(endpoint.port);
    peer.send(requestOf(endpoint, peer.port, 1).replace('Content-Length: 0', 'Content-Length: 5000000'));
    await peer.waitForMessage('SIP/2.0 413');
    await until('it is closed', peer.isClosed);
    const endless = await tcpPeer(endpoint.port);
    endless.send(`OPTIONS ${uriOf(endpoint)} SIP/2.0\r\nSubject: ${'x'.repeat(10_000)}`);
    await until('it is closed', endless.isClosed);
    expect(endpoint.counts.get('oversized')).toBe(2);
    expect(endpoint.stack.gauges().connections).toBe(0);
  });

  it('closes a connection with a stalled partial message, but not a busy one whose segments end mid-message', async () => {
    const endpoint = await startEndpoint({ transport: 'tcp', stack: { limits: { partialMessageMs: 400 } } });
    const stalled = await tcpPeer(endpoint.port);
    const busy = await tcpPeer(endpoint.port);
    stalled.send(requestOf(endpoint, stalled.port, 1).slice(0, 100));
    let cseq = 0;
    let rest = '';
    while (!stalled.isClosed() || cseq < 20) {
      const next = requestOf(endpoint, busy.port, ++cseq);
      busy.send(rest + next.slice(0, 100));
      rest = next.slice(100);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    busy.send(rest);
    await busy.waitForMessage('SIP/2.0 200', cseq - 1);
    expect(busy.isClosed()).toBe(false);
    expect(endpoint.counts.get('half-open')).toBe(1);
  });

  it('fails pending transactions when a connection breaks, and opens a new one for the next request', async () => {
    const endpoint = await startEndpoint({ transport: 'tcp' });
    const other = await startEndpoint({ transport: 'tcp', onInvite: () => void other.stack.close() });
    endpoint.invite(uriOf(other, 'tcp'));
    await until('the call has failed', () => endpoint.events.some((event) => event.startsWith('failed transport')));
    expect(endpoint.stack.gauges().calls).toBe(0);
    const replacement = await startEndpoint({ transport: 'tcp' });
    endpoint.invite(uriOf(replacement, 'tcp'));
    await endpoint.waitForEvent('answered 200');
  });
});

describe('close', () => {
  it('leaves no call, timer, connection or callback, and does not wait for stalled handshakes', async () => {
    const tls = { ...selfSigned(), isVerified: false };
    const endpoint = await startEndpoint({ transport: 'tls', stack: { tls }, onInvite: (call) => call.ring() });
    const caller = await startEndpoint({ transport: 'tls', stack: { tls } });
    caller.invite(uriOf(endpoint, 'tls'));
    await caller.waitForEvent('ringing 180');
    const silent = connect(endpoint.port, HOST);
    const closed = new Promise<void>((resolve) => silent.once('close', () => resolve()));
    silent.on('error', () => {});
    await new Promise<void>((resolve) => silent.once('connect', resolve));
    const events: SipRegistrationEvent[] = [];
    const silentPeer = await udpPeer(endpoint.port);
    const registrar = `sip:${HOST}:${silentPeer.port};transport=tls`;
    endpoint.agent.register({ registrar, expiresS: 60, onState: (event) => void events.push(event) });
    await endpoint.stack.close();
    await closed;
    expect(endpoint.stack.gauges()).toEqual({ agents: 0, calls: 0, transactions: 0, connections: 0 });
    expect(endpoint.timersWaiting()).toBe(0);
    expect(endpoint.events).toEqual([]);
    expect(events).toEqual([]);
    await expect(endpoint.stack.createAgent({ ...lateAgentOptions, localSocket: 'own' })).rejects.toThrow('the stack is closed');
    await until('the caller lost its connection', () => caller.events.some((event) => event.startsWith('failed transport')));
  });
});

const lateAgentOptions = {
  aor: 'sip:l@x',
  contactUser: 'l',
  auth: null,
  outboundProxy: null,
  localSocket: 'shared',
  userAgentName: 't',
} as const;
