// Exports the SIP and H.323 messages of examples as a pcap file. Its packets are Wireshark's "exported PDUs"
// (LINKTYPE_WIRESHARK_UPPER_PDU), which name their dissector. They are therefore decoded on any port, also if they were
// sent over TLS or a WebSocket, and no TCP segments have to be invented.

import { hostOf } from '../../base/host-port.ts';
import type { TraceProtocol } from '../../base/trace/trace.ts';
import type { Example, ExampleEvent, ExampleMessage } from './example-types.ts';

const DISSECTORS: Partial<Record<TraceProtocol, string>> = { sip: 'sip', q931: 'q931.over_ip', h245: 'h245dg', ras: 'h225.ras' };
/** From Wireshark's wsutil/exported_pdu_tlvs.h. The tag of a destination follows that of its source. */
const TAG = { end: 0, dissector: 12, ipv4Source: 20, ipv6Source: 22, portType: 24, sourcePort: 25 } as const;
const PORT_TYPE = { tcp: 2, udp: 3 } as const;
/** The magic number, version 2.4, two unused words, the snapshot length and the link type. */
const FILE_HEADER = [0xa1b2c3d4, 0x00020004, 0, 0, 262_144, 252];
/** Replaces a masked SRTP key, for which Wireshark would call the whole message malformed. */
const ZERO_KEY = `inline:${'A'.repeat(40)}`;

const bytes16 = (value: number): number[] => [(value >>> 8) & 0xff, value & 0xff];
const bytes32 = (value: number): number[] => [...bytes16(value >>> 16), ...bytes16(value)];
const utf8Of = (text: string): number[] => [...new TextEncoder().encode(text)];

function tagged(tag: number, value: readonly number[]): number[] {
  const padding = new Array<number>(-value.length & 3).fill(0);
  return [...bytes16(tag), ...bytes16(value.length + padding.length), ...value, ...padding];
}

/** Returns no bytes for a host name, or for an address that is unknown or masked. */
function ipOf(host: string): number[] {
  if (/^\d+(\.\d+){3}$/.test(host)) return host.split('.').map(Number);
  const normalized = URL.parse(`http://[${host}]`)?.hostname.slice(1, -1);
  if (normalized === undefined) return [];
  const [start = [], end = []] = normalized.split('::').map((part) => part.match(/\w+/g) ?? []);
  const groups = [...start, ...new Array<string>(8 - start.length - end.length).fill('0'), ...end];
  return groups.flatMap((group) => bytes16(Number.parseInt(group, 16)));
}

function addressTags({ protocol, direction, peer = '', local = '' }: ExampleMessage): number[] {
  const remote = peer.replace(/^\w+:\/\//, '');
  const ends = (direction === 'sent' ? [local, remote] : [remote, local]).flatMap((address, index) => {
    const ip = ipOf(hostOf(address));
    const port = Number(/:(\d+)$/.exec(address)?.[1] ?? 0);
    const ipTag = (ip.length === 16 ? TAG.ipv6Source : TAG.ipv4Source) + index;
    return [...tagged(ipTag, ip.length === 0 ? bytes32(0) : ip), ...tagged(TAG.sourcePort + index, bytes32(port))];
  });
  const isUdp = protocol === 'ras' || peer.startsWith('udp:');
  return [...tagged(TAG.portType, bytes32(isUdp ? PORT_TYPE.udp : PORT_TYPE.tcp)), ...ends];
}

/** Masking changes the length of a body, and a truncated one ends within a line. */
function sipBytesOf({ summary, headers = [], body, bodyTruncated }: ExampleMessage): number[] {
  const bodyLines = (body?.trimEnd().split(/\r?\n/) ?? []).slice(0, bodyTruncated ? -1 : undefined);
  const bodyBytes = utf8Of(bodyLines.map((line) => `${line.replace(/inline:\*+/g, ZERO_KEY)}\r\n`).join(''));
  const headerLines = headers.filter(([name]) => !/^(content-length|l|\.\.\.)$/i.test(name)).map(([name, value]) => `${name}: ${value}`);
  return [...utf8Of([summary, ...headerLines, `Content-Length: ${bodyBytes.length}`, '', ''].join('\r\n')), ...bodyBytes];
}

/** A tunneled H.245 message has no bytes of its own, because it is part of a Q.931 message. */
const isExported = (event: ExampleEvent): event is ExampleEvent & ExampleMessage =>
  event.kind === 'message' && (event.protocol === 'sip' || event.wireBase64 !== undefined);

function packetOf(message: ExampleMessage, unixMs: number): number[] {
  const { protocol, wireBase64 } = message;
  const payload = wireBase64 === undefined ? sipBytesOf(message) : Array.from(atob(wireBase64), (byte) => byte.charCodeAt(0));
  const dissector = tagged(TAG.dissector, utf8Of(DISSECTORS[protocol] ?? 'data'));
  const packet = [...dissector, ...addressTags(message), ...tagged(TAG.end, []), ...payload];
  const header = [Math.floor(unixMs / 1000), Math.floor((unixMs % 1000) * 1000), packet.length, packet.length];
  return [...header.flatMap(bytes32), ...packet];
}

/** Whether the example's pcap file would have any packet. */
export const hasSignaling = (example: Example): boolean => example.events.some(isExported);

export function pcapOf(examples: readonly Example[]): Uint8Array<ArrayBuffer> {
  const messages = examples.flatMap(({ events, startedAtUnixMs }) =>
    events.filter(isExported).map((message) => ({ message, unixMs: startedAtUnixMs + message.atMs })),
  );
  // One session can be an example for several reasons, and a repeated message would look like a retransmission.
  const distinct = [...new Map(messages.map((each) => [JSON.stringify(each.message), each])).values()];
  const packets = distinct.sort((left, right) => left.unixMs - right.unixMs).flatMap(({ message, unixMs }) => packetOf(message, unixMs));
  return Uint8Array.from([...FILE_HEADER.flatMap(bytes32), ...packets]);
}
