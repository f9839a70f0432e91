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
import { statelessResponse, type TerminalLabel } from './stateless-responses.ts';
import type { H245Session, H245SessionInit, H245SessionOwner, LogicalChannel } from './types.ts';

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
const NO_LABEL: TerminalLabel = { mcuNumber: 0, terminalNumber: 0 };

const endSession = constantPdu({ command: { endSessionCommand: { disconnect: null } } });

export const createH245Session = (owner: H245SessionOwner, init: H245SessionInit): H245Session => new H245SessionImpl(owner, init);

class H245SessionImpl implements H245Session {
  readonly #link: H245Context;
  readonly #masterSlave: MasterSlaveDetermination;
  readonly #exchange: CapabilityExchange;
  readonly #receivers: IncomingChannels;
  readonly #senders: readonly OutgoingChannel[];
  readonly #presentation: H239Presentation | null;
  /** 'answering' means that the peer sent the first PDU and `start` has not been called yet. */
  #phase: 'new' | 'answering' | 'started' | 'ended' = 'new';
  /** 'again' means reopening after a pause. */
  #opening: 'not-yet' | 'wanted' | 'reported' | 'again' = 'not-yet';
  #label = NO_LABEL;
  #roundTripNumber = 0;
  #malformedCount = 0;
  #queuedDigits = '';

  constructor(owner: H245SessionOwner, init: H245SessionInit) {
    const link = new H245Context(owner, init);
    this.#link = link;
    this.#masterSlave = new MasterSlaveDetermination(link);
    this.#exchange = new CapabilityExchange(link);
    this.#receivers = new IncomingChannels(link);
    this.#senders = CHANNEL_KINDS.filter((kind) => init.media[kind] !== null).map((kind) => new OutgoingChannel(link, kind));
    const content = this.#senders.find(({ kind }) => kind === 'content');
    this.#presentation = content ? new H239Presentation(link, content) : null;
  }

  offerFastConnect(): Uint8Array[] {
    return offerFastConnect(this.#link);
  }

  answerFastConnect(offers: readonly Uint8Array[]): Uint8Array[] {
    const answers = answerFastConnect(this.#link, this.#senders, this.#receivers, offers);
    this.#advance();
    return answers;
  }

  applyFastConnectAnswer(accepted: readonly Uint8Array[]): void {
    applyFastConnectAnswer(this.#link, this.#senders, this.#receivers, accepted);
    this.#advance();
  }

  start(): void {
    const phase = this.#phase;
    if (this.#link.isOver) return;
    this.#phase = 'started';
    if (phase === 'new') this.#begin();
    if (phase !== 'started') return;
    if (this.#link.isExpecting('TCS')) this.#exchange.begin();
    this.#masterSlave.repeat();
    if (this.#link.cancelWait('peer-TCS') !== undefined) this.#link.expect('peer-TCS');
  }

  openChannels(): void {
    if (this.#opening === 'not-yet') this.#opening = 'wanted';
    this.#link.startTimers();
    this.#advance();
  }

  receive(bytes: Uint8Array): void {
    if (this.#phase === 'new') {
      this.#phase = 'answering';
      this.#begin();
    }
    for (let at = 0, count = 0; at < bytes.length && !this.#link.isOver; count++) {
      if (count === PDUS_MAX) this.#link.endWith('protocol', `more than ${PDUS_MAX} H.245 messages in one packet`);
      else at += this.#handleFirstPdu(at === 0 ? bytes : bytes.subarray(at));
    }
    this.#advance();
  }

  dueMs(): number {
    return this.#link.dueMs();
  }

  expire(): void {
    for (let wait = this.#link.overdue(); wait !== undefined; wait = this.#link.overdue()) this.#onTimeout(wait);
    this.#advance();
  }

  channels(): readonly LogicalChannel[] {
    const channels: LogicalChannel[] = [];
    for (const sender of this.#senders) {
      const sent = sender.channel(this.#exchange.peer);
      const received = this.#receivers.of(sender.kind);
      if (sent) channels.push(sent);
      if (received) channels.push(received.channel);
    }
    return channels;
  }

  isPaused(): boolean {
    return this.#exchange.isPaused;
  }

  sendInput(digits: string): void {
    if (this.#phase === 'new') {
      this.#queuedDigits = (this.#queuedDigits + digits).slice(0, DIGITS_MAX);
      return;
    }
    for (const key of digits.replace(/[^ -~]/g, '')) {
      const isSignal = this.#exchange.peer?.hasSignal && SIGNAL_TYPES.includes(key);
      this.#link.send({
        indication: { userInput: isSignal ? { signal: { signalType: key, duration: SIGNAL_MS } } : { alphanumeric: key } },
      });
    }
  }

  setContent(isPresenting: boolean): void {
    this.#restartWait('presentation');
    if (this.#presentation) this.#presentation.setWanted(isPresenting);
    else this.#link.settle('presentation', isPresenting ? 'no-common-codec' : null);
    this.#advance();
  }

  setHeld(isHeld: boolean): void {
    this.#restartWait('hold');
    this.#exchange.isHolding = isHeld;
    if (this.#phase !== 'new') this.#exchange.send();
    this.#link.flush();
  }

  roundTrip(): void {
    this.#restartWait('round-trip');
    if (this.#phase !== 'new') this.#sendRoundTrip();
    this.#link.flush();
  }

  end(): void {
    const isRunning = this.#phase === 'started' || this.#phase === 'answering';
    this.#phase = 'ended';
    this.#link.close();
    if (isRunning) this.#link.owner.sendControl(endSession());
  }

  #begin(): void {
    this.#exchange.begin();
    this.#masterSlave.begin();
    this.#link.expect('peer-TCS');
    if (this.#link.isExpecting('round-trip')) this.#sendRoundTrip();
    if (this.#queuedDigits !== '') this.sendInput(this.#queuedDigits);
  }

  #restartWait(wait: H245Wait): void {
    this.#link.settle(wait, 'cancelled');
    this.#link.expect(wait);
  }

  #sendRoundTrip(): void {
    this.#roundTripNumber = (this.#roundTripNumber + 1) % 256;
    this.#link.send({ request: { roundTripDelayRequest: { sequenceNumber: this.#roundTripNumber } } });
  }

  #advance(): void {
    const isReady = this.#opening !== 'not-yet' && this.#masterSlave.isSettled() && !this.#link.isExpecting('TCS');
    const peer = isReady ? this.#exchange.peer : null;
    const isMaster = this.#masterSlave.isMaster === true;
    for (const sender of this.#senders) if (peer && sender.kind !== 'content') sender.open(peer, isMaster, this.#receivers);
    this.#presentation?.advance(peer, isMaster, this.#receivers);
    if (this.#opening === 'wanted' || this.#opening === 'again') this.#evaluateOpening();
    this.#link.flush();
  }

  #evaluateOpening(): void {
    const wanted = this.#senders.filter(({ kind }) => kind !== 'content');
    const missing = wanted.filter((sender) => !sender.isOpen());
    const hasSome = missing.length < wanted.length;
    // After Fast Connect, H.245 may never start.
    if (missing.some(({ failure }) => failure === null) && !(hasSome && this.#phase === 'new')) return;
    const isFirst = this.#opening === 'wanted';
    this.#opening = 'reported';
    const rejection = hasSome ? undefined : missing[0]?.failure?.refusal;
    if (rejection !== undefined) {
      const detail = missing.map(({ failure }) => failure?.detail).join('; ');
      this.#link.endWith(rejection === 'no-common-codec' ? rejection : `olc-${rejection}`, detail);
    } else if (isFirst) this.#link.emit({ kind: 'opened', declined: missing.map(({ kind }) => kind) });
  }

  #onTimeout(wait: H245Wait): void {
    const inTime = `within ${this.#link.init.timeoutMs} ms`;
    if (wait === 'MSD') this.#masterSlave.onTimeout();
    else if (wait === 'peer-TCS') this.#link.endWith('tcs-timeout', `the peer sent no capability set ${inTime}`);
    else if (wait === 'presentation') this.#presentation?.onTimeout();
    else if (wait === 'hold' && this.#phase === 'new') this.#exchange.isHolding = false;
    else if (wait === 'TCS' || wait === 'hold') this.#exchange.onFailure('timeout', `no response to terminalCapabilitySet ${inTime}`);
    else this.#senders.find(({ kind }) => kind === wait)?.fail('timeout', `no response to openLogicalChannel ${inTime}`);
    this.#link.settle(wait, 'timeout');
  }

  /** Handles the first PDU in `bytes` and returns its length. */
  #handleFirstPdu(bytes: Uint8Array): number {
    const known = findCachedCapabilities(bytes);
    if (known) {
      this.#onCapabilities(bytes[SEQUENCE_NUMBER_OFFSET]!, known.capabilities);
      return known.pdu.length;
    }
    const decoded = decodePer(MultimediaSystemControlMessage, bytes);
    if (!decoded.ok) {
      this.#link.owner.count('h245-malformed');
      if (bytes[0]! >> 5 !== INDICATION_BITS) this.#sendNotSupported(bytes, 'syntaxError');
      if (++this.#malformedCount === MALFORMED_MAX) this.#link.endWith('protocol', `cannot decode H.245: ${decoded.failure.detail}`);
      return bytes.length;
    }
    this.#malformedCount = 0;
    const { value, byteLength } = decoded;
    const set = value.request?.terminalCapabilitySet;
    if (set) this.#onCapabilities(set.sequenceNumber, parsePeerCapabilities(set, bytes.subarray(0, byteLength)));
    else if (!this.#tryHandle(value)) {
      this.#link.owner.count('h245-unsupported');
      this.#sendNotSupported(bytes.subarray(0, byteLength), 'unknownFunction');
    }
    return byteLength;
  }

  #sendNotSupported(pdu: Uint8Array, cause: 'syntaxError' | 'unknownFunction'): void {
    const returnedFunction = pdu.length <= RETURNED_BYTES_MAX ? pdu : undefined;
    this.#link.send({ indication: { functionNotSupported: { cause: { [cause]: null }, returnedFunction } } });
  }

  #senderOf(number: number): OutgoingChannel | undefined {
    return this.#senders.find(({ proposal }) => proposal?.number === number);
  }

  #onCapabilities(sequenceNumber: number, change: PeerCapabilities | null): void {
    const isFirst = this.#link.isExpecting('peer-TCS');
    const outcome = this.#exchange.onSet(sequenceNumber, change);
    if (outcome === 'refused') return;
    const { peer } = this.#exchange;
    for (const sender of this.#senders) sender.onCapabilities(peer, isFirst);
    if (peer === null) this.#presentation?.release();
    if (outcome !== 'resumed') return;
    if (this.#opening === 'reported') this.#opening = 'again';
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
      const response = statelessResponse(request, this.#label, this.#link.init.name);
      if (response === null) return false;
      this.#link.send({ response });
    }
    return true;
  }

  /** A peer that opens a channel this way has finished Fast Connect, and may wait for the local channels before it connects. */
  #onOpenRequest(pdu: OpenLogicalChannel): void {
    if (this.#opening === 'not-yet') this.#opening = 'wanted';
    this.#receivers.onOpen(pdu);
  }

  #onCloseRequest(forwardLogicalChannelNumber: number, isToReopen: boolean): void {
    const sender = this.#senderOf(forwardLogicalChannelNumber);
    this.#link.send({ response: { requestChannelCloseAck: { forwardLogicalChannelNumber } } });
    if (isToReopen) sender?.close();
    else sender?.fail('rejected', 'the peer requested that the channel be closed');
  }

  /** Only the codecs of a requested mode are honored. */
  #onModeRequest({ sequenceNumber, requestedModes }: RequestMode): void {
    const { peer } = this.#exchange;
    const possible = this.#senders.flatMap((sender) =>
      peer && sender.kind !== 'content' ? sender.candidates(peer, true).map(({ codec }) => ({ sender, codec })) : [],
    );
    for (const [index, mode] of requestedModes.entries()) {
      const choices = mode.map(codecOfMode).flatMap((requested) => possible.find(({ codec }) => codec === requested) ?? []);
      if (choices.length < mode.length) continue;
      const response = index === 0 ? { willTransmitMostPreferredMode: null } : { willTransmitLessPreferredMode: null };
      this.#link.send({ response: { requestModeAck: { sequenceNumber, response } } });
      for (const { sender, codec } of choices) sender.switchTo(codec);
      return;
    }
    this.#link.send({ response: { requestModeReject: { sequenceNumber, cause: { modeUnavailable: null } } } });
  }

  #tryHandleResponse(response: ResponseMessage): boolean {
    const { terminalCapabilitySetReject: setReject, openLogicalChannelAck: ack, openLogicalChannelReject: reject } = response;
    if (response.terminalCapabilitySetAck) this.#exchange.onResponse(response.terminalCapabilitySetAck.sequenceNumber, null);
    else if (setReject) this.#exchange.onResponse(setReject.sequenceNumber, choiceName(setReject.cause));
    else if (response.masterSlaveDeterminationAck) this.#masterSlave.onAck(response.masterSlaveDeterminationAck.decision.master === null);
    else if (response.masterSlaveDeterminationReject) this.#masterSlave.onTie();
    else if (ack) this.#senderOf(ack.forwardLogicalChannelNumber)?.onAck(ack);
    else if (reject) this.#senderOf(reject.forwardLogicalChannelNumber)?.onReject(choiceName(reject.cause));
    else if (response.roundTripDelayResponse?.sequenceNumber === this.#roundTripNumber) this.#link.settle('round-trip');
    else if (response.genericResponse) return this.#presentation?.tryHandle(response.genericResponse) ?? false;
    else if (response.closeLogicalChannelAck) {
      const number = response.closeLogicalChannelAck.forwardLogicalChannelNumber;
      for (const sender of this.#senders) if (sender.closingNumber === number) sender.closingNumber = null;
    }
    return !response.nonStandard && !response.unknownExtension;
  }

  #tryHandleCommand(command: CommandMessage): boolean {
    if (command.endSessionCommand) this.#link.endWith('remote', 'the peer ended the H.245 session');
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
      if (of && of !== 'audio' && choiceName(type).startsWith('videoFastUpdate')) this.#link.emit({ kind: 'fast-update', of });
    } else return Boolean(command.maintenanceLoopOffCommand ?? command.conferenceCommand ?? command.communicationModeCommand);
    return true;
  }

  #onIndication({ userInput, conferenceIndication }: IndicationMessage): void {
    const digits = userInput?.alphanumeric ?? userInput?.signal?.signalType ?? userInput?.extendedAlphanumeric?.alphanumeric;
    if (digits) this.#link.emit({ kind: 'input', digits: digits.slice(0, DIGITS_MAX) });
    if (!conferenceIndication?.terminalNumberAssign) return;
    const { mcuNumber, terminalNumber } = conferenceIndication.terminalNumberAssign;
    this.#label = { mcuNumber, terminalNumber };
    if (this.#presentation) this.#presentation.terminalLabel = mcuNumber * 256 + terminalNumber;
  }
}
