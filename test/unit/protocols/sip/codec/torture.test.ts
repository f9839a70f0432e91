// Tests the 49 torture cases of RFC 4475 with our own messages. Each must be handled as the RFC expects, and most are
// also checked in detail. The same bytes give the same result on a stream, unless the RFC specifies otherwise.

import { describe, expect, it } from 'vitest';
import { createSipFramer } from '../../../../../node/protocols/sip/codec/framing.ts';
import {
  addressHeader,
  contactsOf,
  headerValues,
  numberHeader,
  parseSipRetryAfter,
} from '../../../../../node/protocols/sip/codec/headers.ts';
import { headerOf, type SipMessage, type SipParseFailure, type SipRequest } from '../../../../../node/protocols/sip/codec/message.ts';
import { parseSip } from '../../../../../node/protocols/sip/codec/parse.ts';
import { requestProblem, type ServerCapabilities } from '../../../../../node/protocols/sip/codec/request-check.ts';
import { parseUri, type SipUri, unescaped } from '../../../../../node/protocols/sip/codec/uri.ts';
import { isSameUri } from '../../../../../node/protocols/sip/codec/uri-compare.ts';
import { isMisrouted, isUniqueBranch, parseVia } from '../../../../../node/protocols/sip/codec/via.ts';
import { writeResponse } from '../../../../../node/protocols/sip/codec/write.ts';
import { parseCredentials } from '../../../../support/sip/digest-server.ts';
import type { TortureCase } from '../../../../support/sip/torture/case.ts';
import { invalidCases } from '../../../../support/sip/torture/invalid.ts';
import { semanticCases } from '../../../../support/sip/torture/semantics.ts';
import { binaryBody, oddMethod, validCases } from '../../../../support/sip/torture/valid.ts';

const cases: readonly TortureCase[] = [...validCases, ...invalidCases, ...semanticCases];

const endpoint: ServerCapabilities = {
  role: 'endpoint',
  methods: ['INVITE', 'ACK', 'BYE', 'CANCEL', 'OPTIONS', 'MESSAGE', 'REGISTER'],
  extensions: ['100rel', 'timer'],
  contentTypes: ['application/sdp', 'multipart/mixed'],
  schemes: ['sip', 'sips', 'tel'],
};
const registrar: ServerCapabilities = { ...endpoint, role: 'registrar' };

const caseByLabel = (label: string): TortureCase => {
  const found = cases.find((one) => one.label === label);
  if (found === undefined) throw new Error(`no case ${label}`);
  return found;
};

function messageOf(label: string): SipMessage {
  const result = parseSip(caseByLabel(label).bytes);
  if (!result.ok) throw new Error(`${label}: ${result.failure.kind} ${result.failure.detail}`);
  return result.message;
}

function requestOf(label: string): SipRequest {
  const message = messageOf(label);
  if (message.kind !== 'request') throw new Error(`${label} is a response`);
  return message;
}

function failureOf(label: string): SipParseFailure {
  const result = parseSip(caseByLabel(label).bytes);
  if (result.ok) throw new Error(`${label} is a message`);
  return result.failure;
}

function sipUriOf(text: string): SipUri {
  const uri = parseUri(text);
  if (uri?.kind !== 'sip') throw new Error(`not a SIP URI: ${text}`);
  return uri;
}

const contactList = (label: string) => {
  const contacts = contactsOf(messageOf(label));
  if (contacts === null || contacts === '*') throw new Error(`contacts of ${label}`);
  return contacts;
};

/** Feeds the bytes to a stream framer. Returns the messages and failures in order, and whether the stream is dead. */
function stream(bytes: Buffer): { methods: string[]; failures: string[]; isDead: boolean; pendingBytes: number } {
  const received = { methods: [] as string[], failures: [] as string[], isDead: false };
  const framer = createSipFramer({
    onMessage: (message) => received.methods.push(message.cseqMethod),
    onFailure(failure, isDead) {
      received.failures.push(failure.kind);
      received.isDead = isDead;
    },
  });
  framer.push(bytes);
  return { ...received, pendingBytes: framer.pendingBytes() };
}

it('has the 49 cases, each once', () => {
  expect(new Set(cases.map(({ section }) => section)).size).toBe(49);
  expect(new Set(cases.map(({ label }) => label)).size).toBe(49);
});

describe('treatment', () => {
  it.each(cases.map((one) => [one.section, one.label, one.exercises, one] as const))('%s %s: %s', (_section, _label, _exercises, one) => {
    const result = parseSip(one.bytes);
    const { treatment } = one;
    if (treatment.kind === 'failed') {
      expect(result).toMatchObject({ ok: false, failure: { kind: treatment.as, responseStatus: treatment.answer } });
      return;
    }
    expect(result).toMatchObject({ ok: true });
    if (!result.ok) return;
    const capabilities = treatment.kind === 'refused' && treatment.by === 'registrar' ? registrar : endpoint;
    const problem = result.message.kind === 'request' ? requestProblem(result.message, capabilities) : null;
    expect(problem?.status ?? 'nothing').toBe(treatment.kind === 'refused' ? treatment.status : 'nothing');
  });

  it('can respond to each malformed request', () => {
    const answerable = cases.filter(({ treatment }) => treatment.kind === 'failed' && treatment.answer !== null);
    for (const { label } of answerable) {
      const { partial, responseStatus } = failureOf(label);
      if (partial === null || responseStatus === null) throw new Error(`${label} cannot be answered`);
      const response = writeResponse(partial, { status: responseStatus, toTag: 'x', receivedHost: '203.0.113.1', rport: 5060 });
      expect(response.toString(), label).toMatch(new RegExp(`^SIP/2\\.0 ${responseStatus} `));
      expect(response.toString(), label).toMatch(/\r\nVia: SIP\/2\.0\/(UDP|TCP) [^;]+;/);
    }
  });
});

describe('3.1.1, valid', () => {
  it('wsinv: every field is found', () => {
    const message = requestOf('wsinv');
    expect([message.cseq, message.callId, message.fromTag, message.toTag]).toEqual([12, 'ws.1f09@203.0.113.8', '7kk2', '55aa10']);
    expect(numberHeader(message, 'max-forwards')).toBe(41);
    expect(addressHeader(message, 'from')).toMatchObject({ displayName: String.raw`Mara \"Q" Olin`, uri: 'sip:mara@example.com' });
    expect(headerOf(message, 'subject')).toBe('');
    expect(headerOf(message, 'x-novel')).toBe('first line second line');
    expect(headerOf(message, 'x-odd')).toBe(';,;;,,;');
    expect(message.via).toMatchObject({ transport: 'UDP', host: '203.0.113.9', branch: 'old7781' });
    const vias = headerValues(message, 'via').map((value) => parseVia(value));
    expect(vias.map((via) => [via?.transport, via?.host, via?.branch])).toEqual([
      ['UDP', '203.0.113.9', 'old7781'],
      ['TCP', 'relay.example.org', 'z9hG4bKr1'],
      ['UDP', '10.20.30.40', 'z9hG4bKr2'],
    ]);
    const [contact] = contactList('wsinv');
    expect(contact).toMatchObject({ displayName: 'Says "hi"', q: 0.41 });
    expect([...(contact?.parameters ?? [])].slice(0, 2)).toEqual([
      ['shade', 'blue'],
      ['plain', null],
    ]);
    expect(sipUriOf(message.uri).parameters.has('colour')).toBe(true);
  });

  it('intmeth: only escapes are decoded', () => {
    const message = requestOf('intmeth');
    expect([message.method, message.callId]).toEqual([oddMethod, 'word%ZQ-!.*_+\'@other`~)(><:\\/"][?}{']);
    expect(sipUriOf(message.uri)).toMatchObject({ user: '9_lives.~(so-they)&say=it+is$5/yes?,;who*', password: 'pa&ss=1,wo+rd$*' });
    expect(addressHeader(message, 'to')?.displayName).toBe('bell \u0007 nil \u0000 del \u007f');
    const from = addressHeader(message, 'from');
    expect(from?.displayName).toBe("first~`' second_+*% third!-.");
    expect(from?.parameters.get("odd~'`+*_!.-%")).toBe('"кошка"');
    expect(message.fromTag).toBe("~'`+*_!.-%9");
    expect(headerOf(message, "x-!.%*+_`'~")).toBe('\ufeff電話番号');
    expect(requestProblem(message, endpoint)?.headers).toEqual([{ name: 'allow', value: endpoint.methods.join(', ') }]);
  });

  it('esc01: escapes are preserved and can be decoded', () => {
    const uri = sipUriOf(requestOf('esc01').uri);
    expect(unescaped(uri.user ?? '')).toBe('sips:wren@example.net');
    const to = sipUriOf(addressHeader(messageOf('esc01'), 'to')?.uri ?? '');
    expect(isSameUri(to, sipUriOf('sip:wren@example.net'))).toBe(true);
    expect(unescaped(sipUriOf(addressHeader(messageOf('esc01'), 'from')?.uri ?? '').user ?? '')).toBe('two words');
    const contact = sipUriOf(contactList('esc01')[0]?.uri ?? '');
    expect([...contact.parameters]).toEqual([
      ['lr', null],
      ['key', 'v%61l%25%32%30'],
    ]);
    // Escapes are decoded only once: %25%32%30 is the text "%20".
    expect(unescaped('v%61l%25%32%30')).toBe('val%20');
  });

  it('escnull: one NUL differs from two', () => {
    const [one, two] = contactList('escnull').map((contact) => sipUriOf(contact.uri));
    if (one === undefined || two === undefined) throw new Error('two contacts');
    expect([unescaped(one.user ?? ''), unescaped(two.user ?? '')]).toEqual(['\0', '\0\0']);
    expect(isSameUri(one, two)).toBe(false);
  });

  it('esc02: a method, a header name and a display name have no escapes', () => {
    const message = requestOf('esc02');
    expect(message.method).toBe('OP%54ION%53');
    expect(addressHeader(message, 'to')?.displayName).toBe('%Q%54');
    expect(contactList('esc02').map(({ uri }) => uri)).toEqual(['sip:shown@twig.example.org']);
    expect(headerOf(message, 'c%6fntact')).toBe('<sip:hidden@twig.example.org>');
  });

  it('lwsdisp, longreq: names and values in full', () => {
    expect(addressHeader(messageOf('lwsdisp'), 'from')).toMatchObject({ displayName: 'robin', uri: 'sip:robin@example.com' });
    const long = messageOf('longreq');
    expect(headerValues(long, 'via')).toHaveLength(34);
    expect(long.fromTag).toBe('0123456789'.repeat(20));
    expect(long.callId).toBe('identity'.repeat(30));
    expect(sipUriOf(contactList('longreq')[0]?.uri ?? '').user).toHaveLength(280);
  });

  it('dblreq: one request in a datagram, two on a stream', () => {
    expect(messageOf('dblreq')).toMatchObject({ method: 'REGISTER', body: new Uint8Array(0) });
    expect(stream(caseByLabel('dblreq').bytes)).toEqual({ methods: ['REGISTER', 'INVITE'], failures: [], isDead: false, pendingBytes: 0 });
  });

  it('semiuri: the semicolon belongs to the user', () => {
    const uri = sipUriOf(requestOf('semiuri').uri);
    expect(uri.parameters.size).toBe(0);
    expect(unescaped(uri.user ?? '')).toBe('wren;door=4@east');
    expect(headerValues(messageOf('semiuri'), 'accept')).toEqual(['application/sdp', 'application/pkcs7-mime', 'multipart/mixed']);
  });

  it('transports: all are parsed, including unknown ones', () => {
    const vias = headerValues(messageOf('transports'), 'via').map((value) => parseVia(value)?.transport);
    expect(vias).toEqual(['UDP', 'SCTP', 'TLS', 'CARRIER-PIGEON', 'TCP']);
  });

  it('mpart01: the binary body is intact', () => {
    expect(Buffer.from(messageOf('mpart01').body).equals(binaryBody)).toBe(true);
    expect(stream(Buffer.concat([caseByLabel('mpart01').bytes, caseByLabel('lwsdisp').bytes])).methods).toEqual(['MESSAGE', 'OPTIONS']);
  });

  it('unreason, noreason: the reason phrase has no effect', () => {
    expect(messageOf('unreason')).toMatchObject({ status: 200, reason: '= 8*5^2; двести простым не бывает, "199" бывает' });
    expect(messageOf('noreason')).toMatchObject({ status: 180, reason: '' });
  });
});

describe('3.1.2, invalid', () => {
  it('clerr, ncl, mcl01: a stream waits for the rest, or fails', () => {
    expect(stream(caseByLabel('clerr').bytes)).toMatchObject({
      methods: [],
      failures: [],
      isDead: false,
      pendingBytes: caseByLabel('clerr').bytes.length,
    });
    expect(stream(caseByLabel('ncl').bytes)).toMatchObject({ failures: ['content-length'], isDead: true, pendingBytes: 0 });
    expect(stream(caseByLabel('mcl01').bytes)).toMatchObject({ failures: ['duplicate-header'], isDead: true });
  });

  it('scalar02: an oversized expiry or Max-Forwards is treated as absent', () => {
    const { partial } = failureOf('scalar02');
    if (partial === null) throw new Error('scalar02 can be answered');
    const contacts = contactsOf(partial);
    expect(contacts === '*' || contacts?.[0]?.expiresSeconds).toBeUndefined();
    expect([numberHeader(partial, 'expires'), numberHeader(partial, 'max-forwards', 255)]).toEqual([null, null]);
  });

  it('scalarlg: its other numbers are rejected too', () => {
    expect(parseSipRetryAfter('36893488147419103232')).toBeNull();
  });

  it('badinv01: the response is routed by the parsable part of the Via', () => {
    expect(failureOf('badinv01').partial?.via).toMatchObject({ transport: 'UDP', host: 'wheel.example.net', branch: '', rport: undefined });
  });

  it('baddate: accepted, because Date is never parsed', () => {
    expect(headerOf(messageOf('baddate'), 'date')).toBe('Tue, 14 Mar 2023 09:26:53 CET');
  });

  it('mismatch02: the response keeps the received method and CSeq', () => {
    expect(failureOf('mismatch02').partial).toMatchObject({ method: 'GLAZE', cseq: 305, cseqMethod: 'OPTIONS' });
  });
});

describe('3.2 to 3.4, semantics', () => {
  it('badbranch: the magic cookie alone does not identify a transaction', () => {
    expect(isUniqueBranch(messageOf('badbranch').via.branch)).toBe(false);
    expect(isUniqueBranch(messageOf('zeromf').via.branch)).toBe(true);
  });

  it('insuf: the response has only the headers that the request had', () => {
    const { partial } = failureOf('insuf');
    if (partial === null) throw new Error('insuf can be answered');
    expect(writeResponse(partial, { status: 400 }).toString().split('\r\n')).toEqual([
      'SIP/2.0 400 Bad Request',
      'CSeq: 502 INVITE',
      'Via: SIP/2.0/UDP 203.0.113.14;branch=z9hG4bKinsuf',
      'Content-Length: 0',
      '',
      '',
    ]);
  });

  it('unksm2: an endpoint accepts it', () => {
    expect(requestProblem(requestOf('unksm2'), endpoint)).toBeNull();
    expect(requestProblem(requestOf('unksm2'), registrar)?.reason).toBe('Bad Address of Record');
  });

  it('bext01: an endpoint lists its unsupported extensions', () => {
    expect(requestProblem(requestOf('bext01'), endpoint)?.headers).toEqual([{ name: 'unsupported', value: 'pruning, grafting' }]);
    const withExtensions = { ...endpoint, extensions: ['pruning', 'grafting'] };
    expect(requestProblem(requestOf('bext01'), withExtensions)).toBeNull();
  });

  it('invut: the rejection lists the accepted types', () => {
    expect(requestProblem(requestOf('invut'), endpoint)?.headers).toEqual([{ name: 'accept', value: 'application/sdp, multipart/mixed' }]);
  });

  it('regaut01: treated as having no credentials; a server that is not a registrar rejects the method', () => {
    expect(parseCredentials(headerOf(messageOf('regaut01'), 'authorization') ?? '')).toBeNull();
    expect(requestProblem(requestOf('regaut01'), { ...endpoint, methods: ['INVITE'] })).toMatchObject({ status: 405 });
  });

  it('bcast: a client discards a response with a second Via', () => {
    const misrouted = messageOf('bcast');
    const wellRouted = messageOf('noreason');
    expect(misrouted.kind === 'response' && isMisrouted(misrouted)).toBe(true);
    expect(wellRouted.kind === 'response' && isMisrouted(wellRouted)).toBe(false);
  });

  it('cparam01, cparam02, regescrt: Contact parameters are separated from URI parameters', () => {
    const [outer, inner, escaped] = ['cparam01', 'cparam02', 'regescrt'].map((label) => contactList(label)[0]);
    expect([outer?.uri, outer?.parameters.has('sweetness')]).toEqual(['sip:+18005550177@gate.example.net', true]);
    expect([inner?.uri, inner?.parameters.has('sweetness')]).toEqual(['sip:+18005550177@gate.example.net;sweetness', false]);
    expect(sipUriOf(escaped?.uri ?? '').headers).toEqual([['Route', '%3Csip:gate.example.net%3E']]);
  });

  it('sdp01: the rejection has a Warning', () => {
    expect(requestProblem(requestOf('sdp01'), endpoint)?.headers).toEqual([
      { name: 'warning', value: '399 quilt-swarm "Accept has no application/sdp"' },
    ]);
  });

  it('inv2543: no tag, no branch, and a body that extends to the end of the datagram', () => {
    const message = requestOf('inv2543');
    expect([message.fromTag, message.via.branch]).toEqual(['', '']);
    expect(Buffer.from(message.body).toString()).toMatch(/^v=0\r\n[\s\S]*H264\/90000\r\n$/);
    expect(stream(caseByLabel('inv2543').bytes)).toMatchObject({ failures: ['content-length'], isDead: true });
  });
});
