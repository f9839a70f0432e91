// The message classes that the parser creates; message.ts documents their fields. They are classes so that `headers`
// can be lazy, and so that all messages share one object shape, which keeps their readers fast.

import { bufferOf } from '../../../base/byte-source.ts';
import type { HeaderFields, SipHeader } from './fields.ts';
import type { SipHead } from './head.ts';
import type { SipRequest, SipResponse, Via } from './message.ts';

export const NO_BODY = new Uint8Array(0);
const noVia: Via = { transport: '', host: '', port: null, branch: '', rport: undefined, received: null, text: '' };

/** Only the parser writes the mutable fields. */
abstract class ParsedMessage {
  readonly fields: HeaderFields;
  readonly body: Uint8Array;
  readonly callId: string;
  cseq = 0;
  cseqMethod = '';
  fromTag = '';
  toTag = '';
  via = noVia;

  constructor(head: SipHead, body: Uint8Array) {
    this.fields = head.fields;
    this.body = body;
    this.callId = head.callId ?? '';
  }

  get headers(): readonly SipHeader[] {
    return this.fields.list();
  }

  get branch(): string {
    return this.via.branch;
  }

  get bodyText(): string {
    const { body } = this;
    return body.length === 0 ? '' : bufferOf(body).toString();
  }
}

export class ParsedRequest extends ParsedMessage implements SipRequest {
  readonly kind = 'request';
  readonly method: string;
  readonly uri: string;

  constructor(head: SipHead, body: Uint8Array) {
    super(head, body);
    this.method = head.method;
    this.uri = head.uri;
  }
}

export class ParsedResponse extends ParsedMessage implements SipResponse {
  readonly kind = 'response';
  readonly status: number;
  readonly reason: string;

  constructor(head: SipHead, body: Uint8Array) {
    super(head, body);
    this.status = head.status;
    this.reason = head.reason;
  }
}
