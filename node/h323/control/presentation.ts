// The presentation token of H.239 (clause 11): whoever wants to show content asks for it, and whoever has it gives it up
// when asked. Where both ask at once, the higher random number wins. Our content channel is open while we have the token;
// the peer's is accepted with or without.

import { type GenericMessage, numberOf, parameter } from '../../wire/h323/h245-common.ts';
import { OIDS } from './formats.ts';
import type { Link } from './link.ts';
import type { PeerCapabilities } from './peer-capabilities.ts';
import type { Receivers } from './receivers.ts';
import type { Sender } from './sender.ts';

const MESSAGE = { flowReleaseRequest: 1, flowReleaseResponse: 2, request: 3, response: 4, release: 5, indicateOwner: 6 } as const;
const PARAMETER = { channelId: 42, symmetryBreaking: 43, terminalLabel: 44, acknowledge: 126, reject: 127 } as const;
const SYMMETRY_MAX = 127;

/** In the order given, which H.239 prescribes. Null: a logical parameter. */
function messageOf(name: keyof typeof MESSAGE, values: Partial<Record<keyof typeof PARAMETER, number | null>>): GenericMessage {
  const messageContent = Object.entries(values).map(([key, value]) =>
    parameter(PARAMETER[key as keyof typeof PARAMETER], value === null ? { logical: null } : { unsignedMin: value & 0xffff }),
  );
  return { messageIdentifier: { standard: OIDS.h239Message }, subMessageIdentifier: MESSAGE[name], messageContent };
}

export class Presentation {
  /** As an MCU has assigned it: 256 times its number, and ours. */
  terminalLabel = 0;
  readonly #link: Link;
  readonly #sender: Sender;
  #isWanted = false;
  #token: 'none' | 'asked' | 'owned' | 'announced' = 'none';
  #symmetryBreaking = 0;
  #channelId = 0;

  constructor(link: Link, sender: Sender) {
    this.#link = link;
    this.#sender = sender;
  }

  want(isWanted: boolean): void {
    this.#isWanted = isWanted;
    if (isWanted) this.#sender.retry();
    else this.release();
  }

  /** `peer` is null while no channel can be opened. */
  advance(peer: PeerCapabilities | null, isMaster: boolean, receivers: Receivers): void {
    const sender = this.#sender;
    if (!this.#isWanted) {
      if (sender.closingNumber === null) this.#link.settle('presentation');
      return;
    }
    if (peer === null || this.#token === 'asked') return;
    if (this.#token === 'none') return sender.candidates(peer, isMaster).length > 0 ? this.#ask() : this.#giveUp('no-common-codec');
    sender.open(peer, isMaster, receivers);
    if (sender.failure !== null) return this.#giveUp(sender.failure.refusal);
    if (!sender.isOpen()) return;
    if (this.#token === 'owned') this.#announce(sender.proposal!.number);
    this.#link.settle('presentation');
  }

  /** Channel and token, where we have them. If content is still wanted, both are taken anew when that can be done. */
  release(): void {
    this.#sender.close();
    if (this.#token === 'none' || this.#token === 'asked') return;
    this.#token = 'none';
    this.#link.send({ command: { genericCommand: messageOf('release', this.#names()) } });
  }

  onTimeout(): void {
    this.#giveUp('timeout');
    this.#token = 'none';
    this.#sender.closingNumber = null;
  }

  /** False: not one of H.239. */
  maybeTake({ messageIdentifier, subMessageIdentifier, messageContent }: GenericMessage): boolean {
    if (messageIdentifier.standard !== OIDS.h239Message) return false;
    const read = (name: keyof typeof PARAMETER): number => numberOf(messageContent, PARAMETER[name]) ?? 0;
    const channelId = read('channelId');
    if (subMessageIdentifier === MESSAGE.request) this.#onRequest(read('terminalLabel'), channelId, read('symmetryBreaking'));
    else if (subMessageIdentifier === MESSAGE.response) this.#onResponse(read('acknowledge') !== 0);
    else if (subMessageIdentifier === MESSAGE.flowReleaseRequest) {
      this.#link.send({ response: { genericResponse: messageOf('flowReleaseResponse', { acknowledge: null, channelId }) } });
    } else return subMessageIdentifier === MESSAGE.release;
    return true;
  }

  #onRequest(terminalLabel: number, channelId: number, symmetryBreaking: number): void {
    const isContested = this.#token === 'asked';
    if (isContested && symmetryBreaking === this.#symmetryBreaking) return this.#ask();
    const verdict = isContested && symmetryBreaking < this.#symmetryBreaking ? 'reject' : 'acknowledge';
    // Who loses a contest learns it from the answer to its own request.
    if (this.#token === 'owned' || this.#token === 'announced') {
      this.#token = 'none';
      this.#giveUp('rejected');
    }
    this.#link.send({ response: { genericResponse: messageOf('response', { [verdict]: null, terminalLabel, channelId }) } });
  }

  #onResponse(isGranted: boolean): void {
    if (this.#token === 'owned' || this.#token === 'announced') return;
    this.#token = isGranted ? 'owned' : 'none';
    if (!this.#isWanted) this.release();
    else if (!isGranted) this.#giveUp('rejected');
  }

  #names(): { terminalLabel: number; channelId: number } {
    return { terminalLabel: this.terminalLabel, channelId: this.#channelId };
  }

  #ask(): void {
    this.#token = 'asked';
    this.#channelId = this.#sender.nextNumber();
    this.#symmetryBreaking = 1 + Math.floor(this.#link.owner.random() * SYMMETRY_MAX);
    this.#link.send({ request: { genericRequest: messageOf('request', { ...this.#names(), symmetryBreaking: this.#symmetryBreaking }) } });
  }

  #announce(logicalChannelNumber: number): void {
    this.#token = 'announced';
    this.#channelId = logicalChannelNumber;
    this.#link.send({ indication: { miscellaneousIndication: { logicalChannelNumber, type: { logicalChannelActive: null } } } });
    this.#link.send({ indication: { genericIndication: messageOf('indicateOwner', this.#names()) } });
  }

  #giveUp(refusal: string): void {
    this.want(false);
    this.#link.settle('presentation', refusal);
  }
}
