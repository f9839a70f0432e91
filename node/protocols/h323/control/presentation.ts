// Manages the H.239 presentation token (clause 11). An endpoint requests the token before it presents, and the owner
// gives it up on request. If both sides request it at once, the higher random number wins. The local content channel is
// open only while the token is held; the peer's is always accepted.

import { type GenericMessage, genericParameter, genericParameterValue } from '../codec/h245-common.ts';
import { OIDS } from './formats.ts';
import type { IncomingChannels } from './incoming-channels.ts';
import type { OutgoingChannel } from './outgoing-channel.ts';
import type { PeerCapabilities } from './peer-capabilities.ts';
import type { H245Context } from './session-context.ts';

const MESSAGE = { flowReleaseRequest: 1, flowReleaseResponse: 2, request: 3, response: 4, release: 5, indicateOwner: 6 } as const;
const PARAMETER = { channelId: 42, symmetryBreaking: 43, terminalLabel: 44, acknowledge: 126, reject: 127 } as const;
const SYMMETRY_MAX = 127;

/** Parameters keep the given order, which H.239 prescribes. A null value is a logical parameter. */
function buildH239Message(name: keyof typeof MESSAGE, values: Partial<Record<keyof typeof PARAMETER, number | null>>): GenericMessage {
  const messageContent = Object.entries(values).map(([key, value]) =>
    genericParameter(PARAMETER[key as keyof typeof PARAMETER], value === null ? { logical: null } : { unsignedMin: value & 0xffff }),
  );
  return { messageIdentifier: { standard: OIDS.h239Message }, subMessageIdentifier: MESSAGE[name], messageContent };
}

export class H239Presentation {
  readonly #context: H245Context;
  readonly #sender: OutgoingChannel;
  #isWanted = false;
  #token: 'none' | 'requested' | 'owned' | 'announced' = 'none';
  #symmetryBreaking = 0;
  #channelId = 0;

  constructor(context: H245Context, sender: OutgoingChannel) {
    this.#context = context;
    this.#sender = sender;
  }

  setWanted(isWanted: boolean): void {
    this.#isWanted = isWanted;
    if (isWanted) this.#sender.retry();
    else this.release();
  }

  /** `peer` is null while no channel can be opened. */
  advance(peer: PeerCapabilities | null, isMaster: boolean, receivers: IncomingChannels): void {
    const sender = this.#sender;
    if (!this.#isWanted) {
      if (sender.closingNumber === null) this.#context.settle('presentation');
      return;
    }
    if (peer === null || this.#token === 'requested') return;
    if (this.#token === 'none')
      return sender.candidates(peer, isMaster).length > 0 ? this.#requestToken() : this.#giveUp('no-common-codec');
    sender.open(peer, isMaster, receivers);
    if (sender.failure !== null) return this.#giveUp(sender.failure.rejection);
    if (!sender.isOpen()) return;
    if (this.#token === 'owned') this.#announce(sender.proposal!.number);
    this.#context.settle('presentation');
  }

  /** Closes the channel and releases the token. If content is still wanted, both are acquired again when possible. */
  release(): void {
    this.#sender.close();
    if (this.#token === 'none' || this.#token === 'requested') return;
    this.#token = 'none';
    this.#context.send({ command: { genericCommand: buildH239Message('release', this.#identifiers()) } });
  }

  onTimeout(): void {
    this.#giveUp('timeout');
    this.#token = 'none';
    this.#sender.closingNumber = null;
  }

  /** Handles an H.239 message. Returns false for any other message. */
  tryHandle({ messageIdentifier, subMessageIdentifier, messageContent }: GenericMessage): boolean {
    if (messageIdentifier.standard !== OIDS.h239Message) return false;
    const read = (name: keyof typeof PARAMETER): number => genericParameterValue(messageContent, PARAMETER[name]) ?? 0;
    const channelId = read('channelId');
    if (subMessageIdentifier === MESSAGE.request) this.#onRequest(read('terminalLabel'), channelId, read('symmetryBreaking'));
    else if (subMessageIdentifier === MESSAGE.response) this.#onResponse(read('acknowledge') !== 0);
    else if (subMessageIdentifier === MESSAGE.flowReleaseRequest) {
      this.#context.send({ response: { genericResponse: buildH239Message('flowReleaseResponse', { acknowledge: null, channelId }) } });
    } else return subMessageIdentifier === MESSAGE.release;
    return true;
  }

  #onRequest(terminalLabel: number, channelId: number, symmetryBreaking: number): void {
    const isContested = this.#token === 'requested';
    if (isContested && symmetryBreaking === this.#symmetryBreaking) return this.#requestToken();
    const decision = isContested && symmetryBreaking < this.#symmetryBreaking ? 'reject' : 'acknowledge';
    // The loser of a simultaneous request finds out from the response to its own request.
    if (this.#token === 'owned' || this.#token === 'announced') {
      this.#token = 'none';
      this.#giveUp('rejected');
    }
    this.#context.send({ response: { genericResponse: buildH239Message('response', { [decision]: null, terminalLabel, channelId }) } });
  }

  #onResponse(isGranted: boolean): void {
    if (this.#token === 'owned' || this.#token === 'announced') return;
    this.#token = isGranted ? 'owned' : 'none';
    if (!this.#isWanted) this.release();
    else if (!isGranted) this.#giveUp('rejected');
  }

  #identifiers(): { terminalLabel: number; channelId: number } {
    const { mcuNumber, terminalNumber } = this.#context.terminalLabel;
    return { terminalLabel: mcuNumber * 256 + terminalNumber, channelId: this.#channelId };
  }

  #requestToken(): void {
    this.#token = 'requested';
    this.#channelId = this.#sender.nextNumber();
    this.#symmetryBreaking = 1 + Math.floor(this.#context.owner.core.random() * SYMMETRY_MAX);
    this.#context.send({
      request: { genericRequest: buildH239Message('request', { ...this.#identifiers(), symmetryBreaking: this.#symmetryBreaking }) },
    });
  }

  #announce(logicalChannelNumber: number): void {
    this.#token = 'announced';
    this.#channelId = logicalChannelNumber;
    this.#context.send({ indication: { miscellaneousIndication: { logicalChannelNumber, type: { logicalChannelActive: null } } } });
    this.#context.send({ indication: { genericIndication: buildH239Message('indicateOwner', this.#identifiers()) } });
  }

  #giveUp(rejection: string): void {
    this.setWanted(false);
    this.#context.settle('presentation', rejection);
  }
}
