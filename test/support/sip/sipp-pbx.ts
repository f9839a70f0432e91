// SIPp scenarios of a PBX that answers a call and then handles a transfer in unusual ways.

const CONTACT = 'Contact: <sip:[local_ip]:[local_port]>';
const NO_BODY = 'Content-Length: 0\n\n';
const SDP = `Content-Type: application/sdp
Content-Length: [len]

v=0
o=sipp 1 1 IN IP4 [local_ip]
s=-
c=IN IP4 [media_ip]
t=0 0
m=audio [media_port] RTP/AVP 0
`;

const send = (...lines: string[]): string => `<send><![CDATA[\n${lines.join('\n')}]]></send>`;
const receive = (method: string): string => `<recv request="${method}"/>`;
const respond = (status: string, rest = NO_BODY, tag = ''): string =>
  send(`SIP/2.0 ${status}`, '[last_Via:]', '[last_From:]', `[last_To:]${tag}`, '[last_Call-ID:]', '[last_CSeq:]', CONTACT, rest);
const request = (method: string, cseq: number, rest = NO_BODY, response = '<recv response="200"/>'): string =>
  `${send(
    `${method} [next_url] SIP/2.0`,
    'Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch]',
    'From: [$to];tag=pbx',
    'To: [$from]',
    'Call-ID: [call_id]',
    `CSeq: ${cseq} ${method}`,
    CONTACT,
    rest,
  )}${response}`;
const lastNotify = (status: string): string =>
  request(
    'NOTIFY',
    1,
    `Event: refer\nSubscription-State: terminated\nContent-Type: message/sipfrag\nContent-Length: [len]\n\nSIP/2.0 ${status}\n`,
  );

const capture = (header: string): string => `<ereg regexp=".*" search_in="hdr" header="${header}:" assign_to="${header.toLowerCase()}"/>`;
const scenario = (...steps: string[]): string => `<?xml version="1.0"?>
<scenario name="pbx">
<recv request="INVITE" rrs="true"><action>${capture('From')}${capture('To')}</action></recv>
${[respond('200 OK', SDP, ';tag=pbx'), receive('ACK'), ...steps].join('\n')}
<Reference variables="from,to"/>
</scenario>`;

const reinvite = [receive('INVITE'), respond('200 OK', SDP), receive('ACK')];
const referred = [...reinvite, receive('REFER'), respond('202 Accepted')];
const notified = [receive('NOTIFY'), respond('200 OK')];
const DECLINED_OR_ACCEPTED = '<recv response="603" optional="true" next="declined"/><recv response="202"/>';
const refer = request('REFER', 1, `Refer-To: <sip:bob@[local_ip]:[local_port]>\n${NO_BODY}`, DECLINED_OR_ACCEPTED);
const bye = request('BYE', 2);

export const SIPP_PBX = {
  /** Expects the call to be resumed. */
  silent: scenario(...referred, ...reinvite, receive('BYE'), respond('200 OK')),
  byeOnly: scenario(...referred, bye),
  byeThenSuccess: scenario(...referred, bye, lastNotify('200 OK')),
  byeThenBusy: scenario(...referred, bye, lastNotify('486 Busy Here')),
  /** Refers each call back to itself. */
  loop: scenario(refer, ...notified, ...notified, bye, '<label id="declined"/>'),
  byeOnHold: scenario(receive('INVITE'), respond('100 Trying'), bye),
};
