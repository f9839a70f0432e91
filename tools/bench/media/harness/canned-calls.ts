// The upper bound of `sip-calls`: calls that only send and receive their datagrams, on quilt-swarm's UDP network. Each
// request is a prepared buffer of about the stack's size, in which the call's number is replaced. Of a response, only
// the status class and the branch are read, at fixed offsets. There are no transactions, dialogs or retransmissions.

import type { UdpNetwork } from '../../../../node/protocols/media/udp/udp.ts';
import { SUPPORTED_SIP_METHODS } from '../../../../node/protocols/sip/identity.ts';
import type { Dial } from './call-rate.ts';

/** Stands for the call's number, which is written with one letter for every four bits. */
const NUMBER = '######';
const LETTER_A = 'a'.charCodeAt(0);
const STATUS_AT = 'SIP/2.0 '.length;
const SUCCESS = '2'.charCodeAt(0);
const INVITE_INITIAL = 'I'.charCodeAt(0);

export async function openCannedCalls(network: UdpNetwork, host: string, port: number, sdp: string): Promise<Dial> {
  const calls: ({ readonly onUp: Parameters<Dial>[1]; readonly onEnd: Parameters<Dial>[2] } | null)[] = [];
  const server = network.address(host, port);
  const socket = await network.open({ host, port: 0, onPacket });
  const local = `${host}:${socket.local.port}`;
  const via = `Via: SIP/2.0/UDP ${local};branch=z9hG4bK`;
  const branchAt = `SIP/2.0 200 OK\r\n${via}`.length;

  function senderOf(method: string, cseq: number, lines: readonly string[], body: string): (call: number) => void {
    const text = [
      `${method} sip:service@${host}:${port} SIP/2.0`,
      `${via}${method[0]}${NUMBER}-00000000000000;rport`,
      'Max-Forwards: 70',
      `From: <sip:bench@${host}>;tag=0000000-0000000`,
      `To: <sip:service@${host}:${port}>${method === 'INVITE' ? '' : ';tag=00000SIPpTag0100000'}`,
      `Call-ID: ${NUMBER}-00000000-00000000000000`,
      `CSeq: ${cseq} ${method}`,
      ...lines,
      'User-Agent: quilt-swarm',
      `Content-Length: ${body.length}\r\n\r\n${body}`,
    ].join('\r\n');
    const bytes = Buffer.from(text);
    const offsets = [text.indexOf(NUMBER), text.lastIndexOf(NUMBER)];
    return (call) => {
      for (const at of offsets)
        for (let digit = 0; digit < NUMBER.length; digit++) bytes[at + digit] = LETTER_A + ((call >> (4 * digit)) & 15);
      socket.send(bytes, server);
    };
  }

  const capabilities = [`Allow: ${SUPPORTED_SIP_METHODS.join(', ')}`, 'Supported: replaces'];
  const invite = senderOf('INVITE', 1, [`Contact: <sip:bench@${local}>`, ...capabilities, 'Content-Type: application/sdp'], sdp);
  const ack = senderOf('ACK', 1, [], '');
  const bye = senderOf('BYE', 2, [], '');

  function onPacket(bytes: Uint8Array): void {
    if (bytes[STATUS_AT] !== SUCCESS) return;
    let call = 0;
    for (let digit = 0; digit < NUMBER.length; digit++) call |= ((bytes[branchAt + 1 + digit] as number) - LETTER_A) << (4 * digit);
    if (bytes[branchAt] === INVITE_INITIAL) {
      ack(call);
      calls[call]?.onUp({ hangUp: () => bye(call) });
    } else {
      calls[call]?.onEnd(null);
      calls[call] = null;
    }
  }

  return (_dueMs, onUp, onEnd) => invite(calls.push({ onUp, onEnd }) - 1);
}
