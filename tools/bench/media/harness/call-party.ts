// The process that the row `sip-calls` of `peers` measures: a SIP caller without media, in a separate process like a worker. It
// places calls at a fixed rate and reports the result.

import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { createUdpNetwork } from '../../../../node/protocols/media/udp/network.ts';
import { createSipStack } from '../../../../node/protocols/sip/stack.ts';
import type { SipEventListener } from '../../../../node/protocols/sip/types.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';
import { type CallRate, type CallResult, callAtRate, type Dial } from './call-rate.ts';
import { openCannedCalls } from './canned-calls.ts';

const HOST = '127.0.0.1';

export interface PartyConfig {
  /** 'canned' is a caller without a stack (canned-calls.ts). */
  readonly signalling: 'stack' | 'canned';
  /** The callee's port. */
  readonly port: number;
  readonly rate: CallRate;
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

async function openSip(port: number): Promise<Dial> {
  const stack = await createSipStack({ ...components, local: { host: HOST, port: 0, transport: 'udp' } });
  const agent = await stack.createAgent({
    aor: `sip:bench@${HOST}`,
    contactUser: 'bench',
    auth: null,
    outboundProxy: null,
    localSocket: 'shared',
    userAgentName: 'quilt-swarm',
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

async function runParty({ signalling, port, rate }: PartyConfig): Promise<void> {
  const dial = await (signalling === 'canned' ? openCannedCalls(components.network, HOST, port, sdp) : openSip(port));
  const result = await callAtRate(clock, rate, dial, () => void process.send?.('ready'));
  process.send?.({ ...result, retransmissions } satisfies PartyResult);
}

process.on('message', (config) => void runParty(config as PartyConfig));
process.on('disconnect', () => process.kill(process.pid));
process.send?.('started');
