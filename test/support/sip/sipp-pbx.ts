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
const CAPTURE_TAG = '<ereg regexp="tag=([^;]+)" search_in="hdr" header="From:" assign_to="match,tag"/>';
const scenario = (...steps: string[]): string => `<?xml version="1.0"?>
<scenario name="pbx">
<recv request="INVITE" rrs="true"><action>${capture('From')}${capture('To')}${CAPTURE_TAG}</action></recv>
${[respond('200 OK', SDP, ';tag=pbx'), receive('ACK'), ...steps].join('\n')}
<Reference variables="from,to,match,tag"/>
</scenario>`;

const reinvite = [receive('INVITE'), respond('200 OK', SDP), receive('ACK')];
const referred = [...reinvite, receive('REFER'), respond('202 Accepted')];
const notified = [receive('NOTIFY'), respond('200 OK')];
const DECLINED_OR_ACCEPTED = '<recv response="603" optional="true" next="declined"/><recv response="202"/>';
const refer = request('REFER', 1, `Refer-To: <sip:bob@[local_ip]:[local_port]>\n${NO_BODY}`, DECLINED_OR_ACCEPTED);
const bye = request('BYE', 2);

/** SIPp ignores the part of a Call-ID before `///`, so the second call belongs to the same scenario. */
const inNewCall = (method: string, to: string, ...rest: string[]): string =>
  send(
    `${method} [next_url] SIP/2.0`,
    'Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch]',
    'From: <sip:carol@[local_ip]>;tag=new',
    to,
    'Call-ID: new///[call_id]',
    `CSeq: 1 ${method}`,
    CONTACT,
    ...rest,
  );

export const SIPP_PBX = {
  /** Expects the call to be resumed. */
  silent: scenario(...referred, ...reinvite, receive('BYE'), respond('200 OK')),
  byeOnly: scenario(...referred, bye),
  byeThenSuccess: scenario(...referred, bye, lastNotify('200 OK')),
  byeThenBusy: scenario(...referred, bye, lastNotify('486 Busy Here')),
  /** Refers each call back to itself. */
  loop: scenario(refer, ...notified, ...notified, bye, '<label id="declined"/>'),
  /** Expects a BYE for the replaced call. */
  replaces: scenario(
    inNewCall('INVITE', 'To: <[next_url]>', 'Replaces: [call_id];from-tag=pbx;to-tag=[$tag]', 'Require: replaces', SDP),
    '<recv response="100" optional="true"/><recv response="200"/>',
    inNewCall('ACK', '[last_To:]', NO_BODY),
    receive('BYE'),
    respond('200 OK'),
  ),
  byeOnHold: scenario(receive('INVITE'), respond('100 Trying'), bye),
};
