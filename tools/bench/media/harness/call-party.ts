// The process that sip-calls.ts and h323-calls.ts measure: one signaling stack without media, in a separate process
// like a worker. It either answers calls, or places them at a fixed rate and reports the result.

import { monotonicNowMs, wallNowMs } from '../../../../node/adapters/clock.ts';
import { createRng } from '../../../../node/base/rng.ts';
import type { H323LocalMedia } from '../../../../node/protocols/h323/control/types.ts';
import { createH323Stack } from '../../../../node/protocols/h323/stack.ts';
import type { H323Procedures } from '../../../../node/protocols/h323/types.ts';
import { createUdpNetwork } from '../../../../node/protocols/media/udp/network.ts';
import { createSipStack } from '../../../../node/protocols/sip/stack.ts';
import type { SipEventListener } from '../../../../node/protocols/sip/types.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';
import { type CallRate, type CallResult, callAtRate, type Dial } from './call-rate.ts';
import { openCannedCalls } from './canned-calls.ts';

const HOST = '127.0.0.1';

export type Signalling = { readonly sip: 'udp' | 'tcp' } | { readonly h323: H323Procedures };

export interface PartyConfig {
  /** 'canned' is a caller without a stack (canned-calls.ts). */
  readonly signalling: Signalling | 'canned';
  /** The callee's port. */
  readonly port: number;
  /** Null makes this process the callee. */
  readonly rate: CallRate | null;
}

export interface PartyResult extends CallResult {
  readonly retransmissions: number;
}

const clock = createTimers({
  nowMs: monotonicNowMs,
  onFired() {},
  onError(error) {
    throw error;
  },
});
let retransmissions = 0;
const components = {
  clock,
  // Seed by PID, because two ends with the same random numbers never resolve master/slave determination.
  random: createRng(process.pid).float,
  network: createUdpNetwork({ nowMs: monotonicNowMs }),
  onCount(kind: string, count: number): void {
    if (kind === 'retransmission-sent') retransmissions += count;
  },
};

/** The same SDP as SIPp's, so that the messages have the same size. */
const sdp = [
  'v=0',
  `o=user1 53655765 2353687637 IN IP4 ${HOST}`,
  's=-',
  `c=IN IP4 ${HOST}`,
  't=0 0',
  'm=audio 6000 RTP/AVP 0',
  'a=rtpmap:0 PCMU/8000',
  '',
].join('\r\n');

async function openSip(transport: 'udp' | 'tcp', { port, rate }: PartyConfig): Promise<Dial> {
  const local = { host: HOST, port: rate === null ? port : 0, transport };
  const stack = await createSipStack({ ...components, local });
  const user = rate === null ? 'service' : 'bench';
  const agent = await stack.createAgent({
    aor: `sip:${user}@${HOST}`,
    contactUser: user,
    auth: null,
    outboundProxy: null,
    localSocket: 'shared',
    userAgentName: 'quilt-swarm',
    onInvite(call) {
      call.listen(() => {});
      call.ring();
      call.answer(sdp);
    },
  });
  return (dueMs, onUp, onEnd) => {
    const onEvent: SipEventListener = (event, call) => {
      if (event.kind === 'answered') onUp(call);
      else if (event.kind === 'failed') onEnd(event.cause);
      else if (event.kind === 'ended') onEnd(event.by === 'local' && event.responseMs !== null ? null : `ended-${event.by}`);
    };
    agent.invite({ target: `sip:service@${HOST}:${port}`, sdp, dueMs, onEvent });
  };
}

const media: H323LocalMedia = {
  audio: { codecs: ['PCMU'], bitsPerSecond: 64_000, ptimeMs: 20, rtp: { host: HOST, port: 6000 }, rtcp: { host: HOST, port: 6001 } },
  video: null,
  content: null,
  hasTelephoneEvents: true,
};

async function openH323(procedures: H323Procedures, { port, rate }: PartyConfig): Promise<Dial> {
  const stack = createH323Stack({ ...components, wallMs: wallNowMs, host: HOST, product: 'quilt-swarm' });
  const terminal = await stack.createTerminal({
    role: 'terminal',
    aliases: [{ kind: 'name', text: 'bench' }],
    displayName: 'bench',
    procedures,
    listenPort: rate === null ? port : 0,
    onCall(call) {
      call.listen(() => {});
      call.accept(media);
      call.ring();
      call.answer();
    },
  });
  return (_dueMs, onUp, onEnd) => {
    const call = terminal.call({
      to: [{ kind: 'name', text: 'service' }],
      address: { host: HOST, port },
      media,
      bitsPerSecond: 64_000,
      onEvent(event) {
        if (event.kind === 'opened') onUp(call);
        else if (event.kind === 'failed') onEnd(event.cause);
        else if (event.kind === 'ended') onEnd(event.by === 'local' ? null : `ended-${event.by}`);
      },
    });
  };
}

function open(config: PartyConfig): Promise<Dial> {
  const { signalling, port } = config;
  if (signalling === 'canned') return openCannedCalls(components.network, HOST, port, sdp);
  return 'sip' in signalling ? openSip(signalling.sip, config) : openH323(signalling.h323, config);
}

async function runParty(config: PartyConfig): Promise<void> {
  const { rate } = config;
  const dial = await open(config);
  const reportReady = (): void => void process.send?.('ready');
  if (rate === null) return reportReady();
  const result = await callAtRate(clock, rate, dial, reportReady);
  process.send?.({ ...result, retransmissions } satisfies PartyResult);
}

process.on('message', (config) => void runParty(config as PartyConfig));
process.on('disconnect', () => process.kill(process.pid));
process.send?.('started');
