// Master-slave determination (H.245, C.2): the higher terminal type wins, and between equals a random number. Either
// side may begin, or both at once, and at any time again. A request that comes twice is answered twice, where the
// standard sees an error: callers repeat what they sent in a Setup.

import { constantPdu, type Link } from './link.ts';

/** H.323, table 1: a terminal without MC, and an MCU that mixes everything. */
const TERMINAL_TYPES = { terminal: 50, mcu: 190 } as const;
/** N100. */
const TIES_MAX = 3;
const NUMBERS = 2 ** 24;

// A decision speaks of the one who gets it.
const youAreMaster = constantPdu({ response: { masterSlaveDeterminationAck: { decision: { master: null } } } });
const youAreSlave = constantPdu({ response: { masterSlaveDeterminationAck: { decision: { slave: null } } } });

export class MasterSlave {
  /** Null: not determined. */
  isMaster: boolean | null = null;
  readonly #link: Link;
  #state: 'idle' | 'outgoing' | 'incoming' = 'idle';
  #number: number;
  #tieCount = 0;

  constructor(link: Link) {
    this.#link = link;
    this.#number = this.#draw();
  }

  isSettled(): boolean {
    return this.#state === 'idle' && this.isMaster !== null;
  }

  /** Unless one is under way. */
  begin(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'outgoing';
    this.#tieCount = 0;
    this.#ask();
  }

  /** If the peer has not taken it up. */
  repeat(): void {
    if (this.#state !== 'outgoing') return;
    this.#link.forget('MSD');
    this.#ask();
  }

  onRequest(terminalType: number, number: number): void {
    const lead = TERMINAL_TYPES[this.#link.init.role] - terminalType;
    const distance = (number - this.#number + NUMBERS) % NUMBERS;
    if (lead === 0 && distance % (NUMBERS / 2) === 0) {
      if (this.#state === 'outgoing') return this.onTie();
      return this.#link.send({ response: { masterSlaveDeterminationReject: { cause: { identicalNumbers: null } } } });
    }
    this.#state = 'incoming';
    this.#link.expect('MSD');
    this.#decide(lead === 0 ? distance < NUMBERS / 2 : lead > 0);
  }

  onAck(isMaster: boolean): void {
    if (this.#state === 'idle') return;
    if (this.#state === 'outgoing') this.#decide(isMaster);
    if (isMaster !== this.isMaster) return this.#fail('conflict', 'the peer came to the opposite result in master-slave determination');
    this.#state = 'idle';
    this.#link.settle('MSD');
  }

  onTie(): void {
    if (this.#state !== 'outgoing') return;
    if (++this.#tieCount === TIES_MAX) return this.#fail('tie', `master-slave determination was a tie ${TIES_MAX} times`);
    this.#number = this.#draw();
    this.#ask();
  }

  onTimeout(): void {
    this.#link.send({ indication: { masterSlaveDeterminationRelease: {} } });
    this.#fail('timeout', `no answer to master-slave determination in ${this.#link.init.timeoutMs} ms`);
  }

  #draw(): number {
    return Math.floor(this.#link.owner.random() * NUMBERS);
  }

  #ask(): void {
    const terminalType = TERMINAL_TYPES[this.#link.init.role];
    this.#link.expect('MSD');
    this.#link.send({ request: { masterSlaveDetermination: { terminalType, statusDeterminationNumber: this.#number } } });
  }

  #decide(isMaster: boolean): void {
    this.isMaster = isMaster;
    this.#link.send(isMaster ? youAreSlave() : youAreMaster());
  }

  #fail(refusal: string, detail: string): void {
    this.#link.settle('MSD', refusal);
    this.#link.endWith(`msd-${refusal}`, detail);
  }
}
