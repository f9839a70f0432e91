// One call's H.245 session. It dispatches each PDU to its procedure and then opens any channel that is wanted but
// missing, which covers the first channels, retries after a rejection, and reopening after a pause. Unsupported
// messages other than indications are returned as functionNotSupported (H.323, 6.2.8).

import {
  type CommandMessage,
  type ControlMessage,
  type IndicationMessage,
  MultimediaSystemControlMessage,
  type RequestMessage,
  type ResponseMessage,
  SIGNAL_TYPES,
} from '../codec/h245.ts';
import type { OpenLogicalChannel, RequestMode } from '../codec/h245-channels.ts';
import { choiceName, decodePer } from '../codec/per/codec.ts';
import { CapabilityExchange } from './capability-exchange.ts';
import { answerFastConnect, applyFastConnectAnswer, offerFastConnect } from './fast-connect.ts';
import { codecOfMode } from './formats.ts';
import { IncomingChannels } from './incoming-channels.ts';
import { CHANNEL_KINDS, SEQUENCE_NUMBER_OFFSET } from './local-capabilities.ts';
import { MasterSlaveDetermination } from './master-slave.ts';
import { OutgoingChannel } from './outgoing-channel.ts';
import { findCachedCapabilities, type PeerCapabilities, parsePeerCapabilities } from './peer-capabilities.ts';
import { H239Presentation } from './presentation.ts';
import { constantPdu, H245Context, type H245Wait } from './session-context.ts';
import { statelessResponse } from './stateless-responses.ts';
import type { H245SessionInit, H245SessionOwner, LogicalChannel } from './types.ts';

/** Maximum number of PDUs per packet. Two bytes are enough to request the whole capability set. */
const PDUS_MAX = 256;
/** Maximum number of consecutive malformed PDUs. */
const MALFORMED_MAX = 16;
const RETURNED_BYTES_MAX = 512;
/** Maximum number of DTMF digits queued before the session starts, or reported from one indication. */
const DIGITS_MAX = 256;
const SIGNAL_MS = 100;
/** The first three bits of an indication. */
const INDICATION_BITS = 0b011;

const endSession = constantPdu({ command: { endSessionCommand: { disconnect: null } } });

/** Events are emitted at the end of a method, so handlers may call further methods. */
export class H245Session {
  readonly #context: H245Context;
  readonly #masterSlave: MasterSlaveDetermination;
  readonly #exchange: CapabilityExchange;
  readonly #receivers: IncomingChannels;
  readonly #senders: readonly OutgoingChannel[];
  readonly #presentation: H239Presentation | null;
  /** 'answering' means that the peer sent the first PDU and `start` has not been called yet. */
  #phase: 'new' | 'answering' | 'started' | 'ended' = 'new';
  /** 'reopening' applies after a pause. */
  #openingState: 'not-yet' | 'requested' | 'reported' | 'reopening' = 'not-yet';
  #roundTripNumber = 0;
  #malformedCount = 0;
  #queuedDigits = '';

  constructor(owner: H245SessionOwner, init: H245SessionInit) {
    const context = new H245Context(owner, init);
    this.#context = context;
    this.#masterSlave = new MasterSlaveDetermination(context);
    this.#exchange = new CapabilityExchange(context);
    this.#receivers = new IncomingChannels(context);
    this.#senders = CHANNEL_KINDS.filter((kind) => init.media[kind] !== null).map((kind) => new OutgoingChannel(context, kind));
    const content = this.#senders.find(({ kind }) => kind === 'content');
    this.#presentation = content ? new H239Presentation(context, content) : null;
  }

  /** Caller: returns the fastStart for the Setup. */
  offerFastConnect(): Uint8Array[] {
    return offerFastConnect(this.#context);
  }

  /** Callee: returns the fastStart for the response. An empty list refuses Fast Connect. */
  answerFastConnect(offers: readonly Uint8Array[]): Uint8Array[] {
    const answers = answerFastConnect(this.#context, this.#senders, this.#receivers, offers);
    this.#advance();
    return answers;
  }

  /** Caller: applies the callee's fastStart. */
  applyFastConnectAnswer(accepted: readonly Uint8Array[]): void {
    applyFastConnectAnswer(this.#context, this.#senders, this.#receivers, accepted);
    this.#advance();
  }

  /** Starts capability exchange and master-slave determination once PDUs can be sent. A second call resends PDUs that the peer ignored. */
  start(): void {
    const phase = this.#phase;
    if (this.#context.isOver) return;
    this.#phase = 'started';
    if (phase === 'new') this.#begin();
    if (phase !== 'started') return;
    if (this.#context.isExpecting('TCS')) this.#exchange.begin();
    this.#masterSlave.repeat();
    if (this.#context.cancelWait('peer-TCS') !== undefined) this.#context.expect('peer-TCS');
  }

  /** Called once Fast Connect is accepted or refused. The remaining channels open as soon as the session is ready. */
  openChannels(): void {
    if (this.#openingState === 'not-yet') this.#openingState = 'requested';
    this.#context.startTimers();
    this.#advance();
  }

  /** Handles one or more consecutive PDUs, and starts the session if necessary. */
  receive(bytes: Uint8Array): void {
    if (this.#phase === 'new') {
      this.#phase = 'answering';
      this.#begin();
    }
    for (let at = 0, count = 0; at < bytes.length && !this.#context.isOver; count++) {
      if (count === PDUS_MAX) this.#context.endWith('protocol', `more than ${PDUS_MAX} H.245 messages in one packet`);
      else at += this.#handleFirstPdu(at === 0 ? bytes : bytes.subarray(at));
    }
    this.#advance();
  }

  /** Returns when `expire` is due, or Infinity. */
  dueMs(): number {
    return this.#context.dueMs();
  }

  expire(): void {
    for (let wait = this.#context.overdue(); wait !== undefined; wait = this.#context.overdue()) this.#onTimeout(wait);
    this.#advance();
  }

  channels(): readonly LogicalChannel[] {
    const channels: LogicalChannel[] = [];
    for (const sender of this.#senders) {
      const sent = sender.channel(this.#exchange.peer);
      const received = this.#receivers.newestOf(sender.kind);
      if (sent) channels.push(sent);
      if (received) channels.push(received.channel);
    }
    return channels;
  }

  isPaused(): boolean {
    return this.#exchange.isPaused;
  }

  requestFastUpdate(): void {
    const logicalChannelNumber = this.#receivers.newestOf('video')?.number;
    if (logicalChannelNumber === undefined || this.#phase === 'new') return;
    this.#context.send({ command: { miscellaneousCommand: { logicalChannelNumber, type: { videoFastUpdatePicture: null } } } });
  }

  sendInput(digits: string): void {
    if (this.#phase === 'new') {
      this.#queuedDigits = (this.#queuedDigits + digits).slice(0, DIGITS_MAX);
      return;
    }
    for (const key of digits.replace(/[^ -~]/g, '')) {
      const isSignal = this.#exchange.peer?.hasSignal && SIGNAL_TYPES.includes(key);
      this.#context.send({
        indication: { userInput: isSignal ? { signal: { signalType: key, duration: SIGNAL_MS } } : { alphanumeric: key } },
      });
    }
  }

  setContent(isPresenting: boolean): void {
    this.#restartWait('presentation');
    if (this.#presentation) this.#presentation.setWanted(isPresenting);
    else this.#context.settle('presentation', isPresenting ? 'no-common-codec' : null);
    this.#advance();
  }

  setHeld(isHeld: boolean): void {
    this.#restartWait('hold');
    this.#exchange.isHolding = isHeld;
    if (this.#phase !== 'new') this.#exchange.send();
    this.#context.flush();
  }

  roundTrip(): void {
    this.#restartWait('round-trip');
    if (this.#phase !== 'new') this.#sendRoundTrip();
    this.#context.flush();
  }

  /** Sends endSessionCommand if the session was started, even after `onControlEnd`. */
  end(): void {
    const isRunning = this.#phase === 'started' || this.#phase === 'answering';
    this.#phase = 'ended';
    this.#context.close();
    if (isRunning) this.#context.owner.sendControl(endSession());
  }

  #begin(): void {
    this.#exchange.begin();
    this.#masterSlave.begin();
    this.#context.expect('peer-TCS');
    if (this.#context.isExpecting('round-trip')) this.#sendRoundTrip();
    if (this.#queuedDigits !== '') this.sendInput(this.#queuedDigits);
  }

  #restartWait(wait: H245Wait): void {
    this.#context.settle(wait, 'cancelled');
    this.#context.expect(wait);
  }

  #sendRoundTrip(): void {
    this.#roundTripNumber = (this.#roundTripNumber + 1) % 256;
    this.#context.send({ request: { roundTripDelayRequest: { sequenceNumber: this.#roundTripNumber } } });
  }

  #advance(): void {
    const isReady = this.#openingState !== 'not-yet' && this.#masterSlave.isSettled() && !this.#context.isExpecting('TCS');
    const peer = isReady ? this.#exchange.peer : null;
    const isMaster = this.#masterSlave.isMaster === true;
    for (const sender of this.#senders) if (peer && sender.kind !== 'content') sender.open(peer, isMaster, this.#receivers);
    this.#presentation?.advance(peer, isMaster, this.#receivers);
    if (this.#openingState === 'requested' || this.#openingState === 'reopening') this.#evaluateOpening();
    this.#context.flush();
  }

  #evaluateOpening(): void {
    const wanted = this.#senders.filter(({ kind }) => kind !== 'content');
    const missing = wanted.filter((sender) => !sender.isOpen());
    const hasOpenChannel = missing.length < wanted.length;
    // After Fast Connect, H.245 may never start.
    if (missing.some(({ failure }) => failure === null) && !(hasOpenChannel && this.#phase === 'new')) return;
    const isFirst = this.#openingState === 'requested';
    this.#openingState = 'reported';
    const rejection = hasOpenChannel ? undefined : missing[0]?.failure?.rejection;
    if (rejection !== undefined) {
      const detail = missing.map(({ failure }) => failure?.detail).join('; ');
      this.#context.endWith(rejection === 'no-common-codec' ? rejection : `olc-${rejection}`, detail);
    } else if (isFirst) this.#context.emit({ kind: 'opened', declined: missing.map(({ kind }) => kind) });
  }

  #onTimeout(wait: H245Wait): void {
    const withinTimeout = `within ${this.#context.init.timeoutMs} ms`;
    if (wait === 'MSD') this.#masterSlave.onTimeout();
    else if (wait === 'peer-TCS') this.#context.endWith('tcs-timeout', `the peer sent no capability set ${withinTimeout}`);
    else if (wait === 'presentation') this.#presentation?.onTimeout();
    else if (wait === 'hold' && this.#phase === 'new') this.#exchange.isHolding = false;
    else if (wait === 'TCS' || wait === 'hold')
      this.#exchange.onFailure('timeout', `no response to terminalCapabilitySet ${withinTimeout}`);
    else this.#senders.find(({ kind }) => kind === wait)?.fail('timeout', `no response to openLogicalChannel ${withinTimeout}`);
    this.#context.settle(wait, 'timeout');
  }

  /** Handles the first PDU in `bytes` and returns its length. */
  #handleFirstPdu(bytes: Uint8Array): number {
    const cached = findCachedCapabilities(bytes);
    if (cached) {
      this.#onCapabilities(bytes[SEQUENCE_NUMBER_OFFSET]!, cached.capabilities);
      return cached.pdu.length;
    }
    const decoded = decodePer(MultimediaSystemControlMessage, bytes);
    if (!decoded.ok) {
      this.#context.owner.core.count('h245-malformed');
      if (bytes[0]! >> 5 !== INDICATION_BITS) this.#sendNotSupported(bytes, 'syntaxError');
      if (++this.#malformedCount === MALFORMED_MAX) this.#context.endWith('protocol', `cannot decode H.245: ${decoded.failure.detail}`);
      return bytes.length;
    }
    this.#malformedCount = 0;
    const { value, byteLength } = decoded;
    const set = value.request?.terminalCapabilitySet;
    if (set) this.#onCapabilities(set.sequenceNumber, parsePeerCapabilities(set, bytes.subarray(0, byteLength)));
    else if (!this.#tryHandle(value)) {
      this.#context.owner.core.count('h245-unsupported');
      this.#sendNotSupported(bytes.subarray(0, byteLength), 'unknownFunction');
    }
    return byteLength;
  }

  #sendNotSupported(pdu: Uint8Array, cause: 'syntaxError' | 'unknownFunction'): void {
    const returnedFunction = pdu.length <= RETURNED_BYTES_MAX ? pdu : undefined;
    this.#context.send({ indication: { functionNotSupported: { cause: { [cause]: null }, returnedFunction } } });
  }

  #senderOf(number: number): OutgoingChannel | undefined {
    return this.#senders.find(({ proposal }) => proposal?.number === number);
  }

  #onCapabilities(sequenceNumber: number, change: PeerCapabilities | null): void {
    const isFirst = this.#context.isExpecting('peer-TCS');
    const outcome = this.#exchange.onSet(sequenceNumber, change);
    if (outcome === 'rejected') return;
    const { peer } = this.#exchange;
    for (const sender of this.#senders) sender.onCapabilities(peer, isFirst);
    if (peer === null) this.#presentation?.release();
    if (outcome !== 'resumed') return;
    if (this.#openingState === 'reported') this.#openingState = 'reopening';
    // After a pause the peer may be a different endpoint, so both procedures start over.
    this.#exchange.send();
    this.#masterSlave.begin();
  }

  #tryHandle({ request, response, command, indication }: ControlMessage): boolean {
    if (request) return this.#tryHandleRequest(request);
    if (response) return this.#tryHandleResponse(response);
    if (command) return this.#tryHandleCommand(command);
    if (indication) this.#onIndication(indication);
    return indication !== undefined;
  }

  #tryHandleRequest(request: RequestMessage): boolean {
    const { masterSlaveDetermination: determination, requestChannelClose: close } = request;
    if (determination) this.#masterSlave.onRequest(determination.terminalType, determination.statusDeterminationNumber);
    else if (request.openLogicalChannel) this.#onOpenRequest(request.openLogicalChannel);
    else if (request.closeLogicalChannel) this.#receivers.onClose(request.closeLogicalChannel.forwardLogicalChannelNumber);
    else if (close) this.#onCloseRequest(close.forwardLogicalChannelNumber, close.reason?.reopen === null);
    else if (request.requestMode) this.#onModeRequest(request.requestMode);
    else if (request.genericRequest) return this.#presentation?.tryHandle(request.genericRequest) ?? false;
    else {
      const response = statelessResponse(request, this.#context);
      if (response === null) return false;
      this.#context.send({ response });
    }
    return true;
  }

  /** A peer that opens a channel this way has finished Fast Connect, and may wait for the local channels before it connects. */
  #onOpenRequest(pdu: OpenLogicalChannel): void {
    if (this.#openingState === 'not-yet') this.#openingState = 'requested';
    this.#receivers.onOpen(pdu);
  }

  #onCloseRequest(forwardLogicalChannelNumber: number, shouldReopen: boolean): void {
    const sender = this.#senderOf(forwardLogicalChannelNumber);
    this.#context.send({ response: { requestChannelCloseAck: { forwardLogicalChannelNumber } } });
    if (shouldReopen) sender?.close();
    else sender?.fail('rejected', 'the peer requested that the channel be closed');
  }

  /** Only the codecs of a requested mode are honored. */
  #onModeRequest({ sequenceNumber, requestedModes }: RequestMode): void {
    const { peer } = this.#exchange;
    const candidates = this.#senders.flatMap((sender) =>
      peer && sender.kind !== 'content' ? sender.candidates(peer, true).map(({ codec }) => ({ sender, codec })) : [],
    );
    for (const [index, mode] of requestedModes.entries()) {
      const choices = mode.map(codecOfMode).flatMap((requested) => candidates.find(({ codec }) => codec === requested) ?? []);
      if (choices.length < mode.length) continue;
      const response = index === 0 ? { willTransmitMostPreferredMode: null } : { willTransmitLessPreferredMode: null };
      this.#context.send({ response: { requestModeAck: { sequenceNumber, response } } });
      for (const { sender, codec } of choices) sender.switchTo(codec);
      return;
    }
    this.#context.send({ response: { requestModeReject: { sequenceNumber, cause: { modeUnavailable: null } } } });
  }

  #tryHandleResponse(response: ResponseMessage): boolean {
    const { terminalCapabilitySetReject: setReject, openLogicalChannelAck: ack, openLogicalChannelReject: reject } = response;
    if (response.terminalCapabilitySetAck) this.#exchange.onResponse(response.terminalCapabilitySetAck.sequenceNumber, null);
    else if (setReject) this.#exchange.onResponse(setReject.sequenceNumber, choiceName(setReject.cause));
    else if (response.masterSlaveDeterminationAck) this.#masterSlave.onAck(response.masterSlaveDeterminationAck.decision.master === null);
    else if (response.masterSlaveDeterminationReject) this.#masterSlave.onTie();
    else if (ack) this.#senderOf(ack.forwardLogicalChannelNumber)?.onAck(ack);
    else if (reject) this.#senderOf(reject.forwardLogicalChannelNumber)?.onReject(choiceName(reject.cause));
    else if (response.roundTripDelayResponse?.sequenceNumber === this.#roundTripNumber) this.#context.settle('round-trip');
    else if (response.genericResponse) return this.#presentation?.tryHandle(response.genericResponse) ?? false;
    else if (response.closeLogicalChannelAck) {
      const number = response.closeLogicalChannelAck.forwardLogicalChannelNumber;
      for (const sender of this.#senders) if (sender.closingNumber === number) sender.closingNumber = null;
    }
    return !response.nonStandard && !response.unknownExtension;
  }

  #tryHandleCommand(command: CommandMessage): boolean {
    if (command.endSessionCommand) this.#context.endWith('remote', 'the peer ended the H.245 session');
    else if (command.sendTerminalCapabilitySet) this.#exchange.send();
    else if (command.genericCommand) return this.#presentation?.tryHandle(command.genericCommand) ?? false;
    else if (command.flowControlCommand) {
      const { scope, restriction } = command.flowControlCommand;
      for (const sender of this.#senders) {
        const isInScope =
          sender.proposal !== null && (scope.wholeMultiplex === null || scope.logicalChannelNumber === sender.proposal.number);
        if (isInScope) sender.limit((restriction.maximumBitRate ?? Infinity) * 100);
      }
    } else if (command.miscellaneousCommand) {
      // The other commands concern picture content, which is not decoded.
      const { logicalChannelNumber, type } = command.miscellaneousCommand;
      const of = this.#senderOf(logicalChannelNumber)?.kind;
      if (of && of !== 'audio' && choiceName(type).startsWith('videoFastUpdate')) this.#context.emit({ kind: 'fast-update', of });
    } else return Boolean(command.maintenanceLoopOffCommand ?? command.conferenceCommand ?? command.communicationModeCommand);
    return true;
  }

  #onIndication({ userInput, conferenceIndication }: IndicationMessage): void {
    const digits = userInput?.alphanumeric ?? userInput?.signal?.signalType ?? userInput?.extendedAlphanumeric?.alphanumeric;
    if (digits) this.#context.emit({ kind: 'input', digits: digits.slice(0, DIGITS_MAX) });
    if (!conferenceIndication?.terminalNumberAssign) return;
    const { mcuNumber, terminalNumber } = conferenceIndication.terminalNumberAssign;
    this.#context.terminalLabel = { mcuNumber, terminalNumber };
  }
}
