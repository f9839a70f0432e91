// Harness for one SIP stack and a scripted peer on an in-memory network with a 1 ms delay. It records a timestamped
// transcript of messages, events and counters. '>' marks a message from the stack, and '<' one from the peer.

import type { NetAddress } from '../../../node/protocols/media/udp/udp.ts';
import type { SipAgent } from '../../../node/protocols/sip/agent.ts';
import type { InviteInit, SipAgentInit, SipCall, SipCallEvent, SipIncomingCall, SipStackInit } from '../../../node/protocols/sip/types.ts';
import { agentInit, createSipHarness } from './sipstack-harness.ts';
import type { Story } from './sipstack-stories.ts';
import { peerRequest, type ReplyParts, type RequestParts, readTag, replyText, SDP, summarize } from './sipstack-wire.ts';

export interface Scene {
  readonly lines: string[];
  readonly agent: SipAgent;
  /** Returns the most recent incoming call. */
  incoming(): SipIncomingCall;
  note(text: string): void;
  advanceTo(atMs: number): void;
  nowMs(): number;
  invite(overrides?: Partial<InviteInit>): SipCall;
  /** Sends a message as the peer, or from another address if `source` is 'stranger'. */
  send(text: string, source?: 'peer' | 'stranger'): void;
  request(method: string, parts?: RequestParts): string;
  reply(request: string, status: number, parts?: ReplyParts): void;
  /** Returns the stack's most recent message whose summary starts with `prefix`, such as 'INVITE' or '200 INVITE'. */
  lastSent(prefix: string): string;
  /** Called with each message that the stack sends, so that the peer can respond automatically. */
  onSent: (text: string) => void;
  end(): Promise<readonly string[]>;
}

export const describeEvent = (event: SipCallEvent): string => {
  switch (event.kind) {
    case 'failed':
      return `failed ${event.cause} ${event.status ?? ''} ${event.reason}`.trim().replace(/ {2,}/g, ' ');
    case 'ended':
      return `ended by ${event.by} ${event.reason}`.trim();
    case 'ringing':
      return `ringing ${event.status}${event.isReliable ? ' reliable' : ''}`;
    case 'answered':
      return `answered ${event.status}`;
    case 'response':
      return `response ${event.method} ${event.status ?? event.cause}`;
    case 'offer':
      return `offer ${event.method}`;
    default:
      return event.kind;
  }
};

export interface SceneInit {
  readonly agent?: Partial<SipAgentInit>;
  readonly stack?: Partial<SipStackInit>;
  /** Handles an incoming call. By default, the call rings. */
  readonly onInvite?: (call: SipIncomingCall) => void;
  /** Handles call events. By default, the peer's offers are answered. */
  readonly onEvent?: (event: SipCallEvent, call: SipCall) => void;
}

export async function createScene({ agent: agentOverrides, stack, onInvite, onEvent }: SceneInit = {}): Promise<Scene> {
  const { clock, network, host } = createSipHarness();
  const lines: string[] = [];
  const note = (text: string): void => {
    lines.push(`${String(Math.round(clock.nowMs())).padStart(6)} ${text}`);
  };
  const sentMessages: string[] = [];
  const open = async (ip: string) =>
    network.open({
      host: ip,
      port: 5060,
      onPacket(bytes) {
        const text = Buffer.from(bytes).toString();
        note(`> ${summarize(text)}`);
        sentMessages.push(text);
        scene.onSent(text);
      },
    });
  const { stack: stackUnderTest } = await host('10.0.0.1', { onCount: (kind) => note(`  counts ${kind}`), ...stack });
  const peer = await open('10.0.0.2');
  const thirdParty = await open('10.0.0.3');
  const to: NetAddress = network.address('10.0.0.1', 5060);
  const listen = (event: SipCallEvent, call: SipCall): void => {
    note(`  emits ${describeEvent(event)}`);
    if (onEvent !== undefined) onEvent(event, call);
    else if (event.kind === 'offer') event.offer.answer(SDP);
  };
  let incoming: SipIncomingCall | null = null;
  const agent = await stackUnderTest.createAgent(
    agentInit('a', '10.0.0.1', {
      onInvite(call) {
        incoming = call;
        note('  emits INVITE');
        call.listen(listen);
        if (onInvite !== undefined) onInvite(call);
        else call.ring();
      },
      ...agentOverrides,
    }),
  );
  const scene: Scene = {
    lines,
    agent,
    note,
    incoming() {
      if (incoming === null) throw new Error('no incoming call');
      return incoming;
    },
    advanceTo: (atMs) => clock.runTo(atMs),
    nowMs: clock.nowMs,
    invite: (overrides = {}) => agent.invite({ target: 'sip:peer@10.0.0.2', sdp: SDP, onEvent: listen, ...overrides }),
    send(text, source = 'peer') {
      note(`< ${summarize(text)}${source === 'peer' ? '' : ' from another address'}`);
      (source === 'peer' ? peer : thirdParty).send(Buffer.from(text), to);
    },
    request(method, parts) {
      const text = peerRequest(method, parts);
      scene.send(text);
      return text;
    },
    reply: (request, status, parts) => scene.send(replyText(request, status, parts)),
    lastSent(prefix) {
      const text = sentMessages.findLast((each) => summarize(each).startsWith(prefix));
      if (text === undefined) throw new Error(`the stack never sent: ${prefix}`);
      return text;
    },
    onSent: () => {},
    async end() {
      const { calls, transactions } = stackUnderTest.gauges();
      lines.push(`remaining: ${calls} calls, ${transactions} transactions`);
      await stackUnderTest.close();
      if (clock.waiting() > 0) lines.push(`${clock.waiting()} timers left behind`);
      return lines;
    },
  };
  return scene;
}

/** Returns a peer handler that responds to each request with the statuses of the first matching prefix. */
export const answering =
  (scene: Scene, answers: Readonly<Record<string, readonly number[]>>, parts: ReplyParts = {}) =>
  (text: string): void => {
    const statuses = Object.entries(answers).find(([prefix]) => summarize(text).startsWith(prefix))?.[1] ?? [];
    for (const status of statuses) {
      const isAnswer = status >= 200 && status < 300 && summarize(text).startsWith('INVITE');
      scene.reply(text, status, isAnswer ? { headers: ['Contact: <sip:peer@10.0.0.2>'], body: SDP, ...parts } : parts);
    }
  };

/** Returns the fields of a peer request within the dialog of the most recent incoming call. */
export const inDialog = (scene: Scene, cseq: number, answer = '200 INVITE'): RequestParts => ({
  cseq,
  toTag: readTag(scene.lastSent(answer), 'To'),
});

/** Wraps a script so that it runs on a fresh scene. */
export const scene =
  (script: (scene: Scene) => void, init: SceneInit = {}): Story =>
  async () => {
    const created = await createScene(init);
    script(created);
    return created.end();
  };

/** The headers and body of a 200 that answers a call. */
export const answer = { headers: ['Contact: <sip:peer@10.0.0.2>'], body: SDP };

/** Returns the callee's BYE for the dialog of our INVITE. */
export function peerByeTo(invite: string, cseq = 1): string {
  const [, fromTag = '', callId = ''] = /From: .*;tag=(\S+)\r\n[\s\S]*Call-ID: (\S+)/.exec(invite) ?? [];
  return peerRequest('BYE', { callId, cseq, fromTag: 'peer', toTag: fromTag });
}
