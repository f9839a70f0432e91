// Master-slave determination (H.245, C.2). The higher terminal type wins, and a random number breaks ties. Either side
// may start it at any time, also simultaneously. A duplicate request gets a second response, although the standard
// treats it as an error, because callers repeat what they sent in a Setup.

import { constantPdu, type H245Context } from './session-context.ts';

/** H.323, Table 1: a terminal without an MC, and an MCU that mixes all media. */
const TERMINAL_TYPES = { terminal: 50, mcu: 190 } as const;
/** N100. */
const TIES_MAX = 3;
const NUMBER_RANGE = 2 ** 24;

// The decision describes the receiver of the message.
const youAreMaster = constantPdu({ response: { masterSlaveDeterminationAck: { decision: { master: null } } } });
const youAreSlave = constantPdu({ response: { masterSlaveDeterminationAck: { decision: { slave: null } } } });

export class MasterSlaveDetermination {
  /** Null until determined. */
  isMaster: boolean | null = null;
  readonly #context: H245Context;
  #state: 'idle' | 'outgoing' | 'incoming' = 'idle';
  #number: number;
  #tieCount = 0;

  constructor(context: H245Context) {
    this.#context = context;
    this.#number = this.#drawNumber();
  }

  isSettled(): boolean {
    return this.#state === 'idle' && this.isMaster !== null;
  }

  /** Starts a determination unless one is in progress. */
  begin(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'outgoing';
    this.#tieCount = 0;
    this.#sendRequest();
  }

  /** Resends the request if the peer has not responded. */
  repeat(): void {
    if (this.#state !== 'outgoing') return;
    this.#context.cancelWait('MSD');
    this.#sendRequest();
  }

  onRequest(terminalType: number, number: number): void {
    const typeDifference = TERMINAL_TYPES[this.#context.init.role] - terminalType;
    const distance = (number - this.#number + NUMBER_RANGE) % NUMBER_RANGE;
    if (typeDifference === 0 && distance % (NUMBER_RANGE / 2) === 0) {
      if (this.#state === 'outgoing') return this.onTie();
      return this.#context.send({ response: { masterSlaveDeterminationReject: { cause: { identicalNumbers: null } } } });
    }
    this.#state = 'incoming';
    this.#context.expect('MSD');
    this.#decide(typeDifference === 0 ? distance < NUMBER_RANGE / 2 : typeDifference > 0);
  }

  onAck(isMaster: boolean): void {
    if (this.#state === 'idle') return;
    if (this.#state === 'outgoing') this.#decide(isMaster);
    if (isMaster !== this.isMaster) return this.#fail('conflict', 'the peer reached the opposite result in master-slave determination');
    this.#state = 'idle';
    this.#context.settle('MSD');
  }

  onTie(): void {
    if (this.#state !== 'outgoing') return;
    if (++this.#tieCount === TIES_MAX) return this.#fail('tie', `master-slave determination was a tie ${TIES_MAX} times`);
    this.#number = this.#drawNumber();
    this.#sendRequest();
  }

  onTimeout(): void {
    this.#context.send({ indication: { masterSlaveDeterminationRelease: {} } });
    this.#fail('timeout', `no response to master-slave determination within ${this.#context.init.timeoutMs} ms`);
  }

  #drawNumber(): number {
    return Math.floor(this.#context.owner.core.random() * NUMBER_RANGE);
  }

  #sendRequest(): void {
    const terminalType = TERMINAL_TYPES[this.#context.init.role];
    this.#context.expect('MSD');
    this.#context.send({ request: { masterSlaveDetermination: { terminalType, statusDeterminationNumber: this.#number } } });
  }

  #decide(isMaster: boolean): void {
    this.isMaster = isMaster;
    this.#context.send(isMaster ? youAreSlave() : youAreMaster());
  }

  #fail(rejection: string, detail: string): void {
    this.#context.settle('MSD', rejection);
    this.#context.endWith(`msd-${rejection}`, detail);
  }
}
