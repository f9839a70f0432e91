// Encodes and decodes the contents of the Q.931 information elements that H.323 uses (ITU-T Q.931, 4.5, as restricted
// by H.225.0, 7.2.2). Octets form groups, and the high bit marks the last octet of a group. q931.ts locates the
// elements in a message.

/** Information transfer capability. */
export const TRANSFER = { speech: 0, unrestrictedDigital: 8, audio: 16, video: 24 } as const;
/** User information layer 1 protocol. A video call uses `h221`. */
export const LAYER_1 = { g711Ulaw: 2, g711Alaw: 3, h221: 5 } as const;

export interface BearerCapability {
  readonly transfer: number;
  /** The call rate in 64 kbit/s channels, up to 127. It is 0 in packet mode. */
  readonly channelCount: number;
  readonly layer1?: number;
}

/** A Q.850 cause or a progress description, with its location (0 is the user). */
export interface LocatedValue {
  readonly value: number;
  readonly location: number;
}

export interface PartyNumber {
  readonly digits: string;
  /** Type of number and numbering plan (octet 3). Defaults to unknown type and the E.164 plan. */
  readonly typeAndPlan?: number;
  /** Presentation and screening (octet 3a). Calling numbers only. */
  readonly presentation?: number;
}

export interface Q931Elements {
  bearerCapability?: BearerCapability;
  cause?: LocatedValue;
  callState?: number;
  /** Present in a Facility message, and usually empty. */
  facility?: Uint8Array;
  progress?: LocatedValue;
  /** Sent as UTF-8, truncated to fit the element. */
  display?: string;
  keypad?: string;
  callingNumber?: PartyNumber;
  calledNumber?: PartyNumber;
  /** An encoded H323UserInformation. After decoding, this is the only field that is a view of the message's bytes. */
  userUser?: Uint8Array;
}

interface ElementFormat<Value> {
  /** Returns undefined for invalid contents. */
  read(contents: Uint8Array): Value | undefined;
  write(value: Value): ArrayLike<number>;
}

const LAST_OCTET_BIT = 0x80;
const low7 = (octet: number): number => octet & 0x7f;
/** Returns the offset of the second octet group. */
const secondGroupOffset = (contents: Uint8Array): number => contents.findIndex((octet) => octet >= LAST_OCTET_BIT) + 1 || contents.length;

const PACKET_MODE = 0x40;
const MULTIRATE = 0x18;
const LAYER_1_ID = 0x20;
/** Mode and rate codes (octet 4), with their channel counts. */
const RATES = [
  { code: PACKET_MODE, channelCount: 0 },
  { code: 0x10, channelCount: 1 },
  { code: 0x11, channelCount: 2 },
  { code: 0x13, channelCount: 6 },
  { code: 0x15, channelCount: 24 },
  { code: 0x17, channelCount: 30 },
];

const bearerCapability: ElementFormat<BearerCapability> = {
  read(contents) {
    let at = secondGroupOffset(contents);
    const rate = low7(contents[at++] ?? 0);
    const channels = rate === MULTIRATE ? contents[at++] : RATES.find(({ code }) => code === rate)?.channelCount;
    if (channels === undefined) return undefined;
    const next = contents[at] ?? 0;
    const layer1 = (next & 0x60) === LAYER_1_ID ? next & 0x1f : undefined;
    return { transfer: (contents[0] as number) & 0x1f, channelCount: low7(channels), layer1 };
  },
  write({ transfer, channelCount, layer1 }) {
    const rate = RATES.find((each) => each.channelCount === channelCount);
    const octets = rate
      ? [LAST_OCTET_BIT | transfer, LAST_OCTET_BIT | rate.code]
      : [LAST_OCTET_BIT | transfer, MULTIRATE, LAST_OCTET_BIT | Math.min(channelCount, 127)];
    if (layer1 !== undefined) octets.push(LAST_OCTET_BIT | LAYER_1_ID | layer1);
    return octets;
  },
};

const locatedValue: ElementFormat<LocatedValue> = {
  read(contents) {
    const value = contents[secondGroupOffset(contents)];
    return value === undefined ? undefined : { value: low7(value), location: (contents[0] as number) & 0x0f };
  },
  write: ({ value, location }) => [LAST_OCTET_BIT | location, LAST_OCTET_BIT | value],
};

const callState: ElementFormat<number> = { read: ([state]) => (state === undefined ? undefined : state & 0x3f), write: (state) => [state] };
const facility: ElementFormat<Uint8Array> = { read: (contents) => new Uint8Array(contents), write: (contents) => contents };
const ascii: ElementFormat<string> = {
  read: (contents) => Buffer.from(contents).toString('ascii'),
  write: (text) => Buffer.from(text, 'ascii'),
};

const DISPLAY_BYTES_MAX = 80;
const utf8 = new TextEncoder();

const display: ElementFormat<string> = {
  read(contents) {
    // Some stacks include a C string terminator.
    const end = contents.indexOf(0);
    return Buffer.from(contents).toString('utf8', 0, end < 0 ? contents.length : end);
  },
  write(text) {
    const buffer = Buffer.allocUnsafe(DISPLAY_BYTES_MAX);
    return buffer.subarray(0, utf8.encodeInto(text, buffer).written);
  },
};

const partyNumber: ElementFormat<PartyNumber> = {
  read(contents) {
    const [first, second] = contents;
    if (first === undefined) return undefined;
    const presentation = first < LAST_OCTET_BIT && second !== undefined ? low7(second) : undefined;
    return { digits: Buffer.from(contents).toString('ascii', first < LAST_OCTET_BIT ? 2 : 1), typeAndPlan: low7(first), presentation };
  },
  write({ digits, typeAndPlan = 1, presentation }) {
    const head = presentation === undefined ? [LAST_OCTET_BIT | typeAndPlan] : [typeAndPlan, LAST_OCTET_BIT | presentation];
    return [...head, ...Buffer.from(digits, 'ascii')];
  },
};

export const USER_USER = 0x7e;
/** The protocol discriminator "X.208 and X.209 coded user information". */
const ASN1_DISCRIMINATOR = Uint8Array.of(5);

const userUser: ElementFormat<Uint8Array> = {
  read: (contents) => (contents[0] === ASN1_DISCRIMINATOR[0] ? contents.subarray(1) : undefined),
  write: (encoding) => Buffer.concat([ASN1_DISCRIMINATOR, encoding]),
};

interface KnownElement {
  readonly id: number;
  readonly name: keyof Q931Elements;
  readonly format: ElementFormat<unknown>;
}

function defineElement<Name extends keyof Q931Elements>(
  id: number,
  name: Name,
  format: ElementFormat<Required<Q931Elements>[Name]>,
): KnownElement {
  return { id, name, format };
}

/** The elements of codeset 0, in transmission order. */
export const KNOWN_ELEMENTS = [
  defineElement(0x04, 'bearerCapability', bearerCapability),
  defineElement(0x08, 'cause', locatedValue),
  defineElement(0x14, 'callState', callState),
  defineElement(0x1c, 'facility', facility),
  defineElement(0x1e, 'progress', locatedValue),
  defineElement(0x28, 'display', display),
  defineElement(0x2c, 'keypad', ascii),
  defineElement(0x6c, 'callingNumber', partyNumber),
  defineElement(0x70, 'calledNumber', partyNumber),
  defineElement(USER_USER, 'userUser', userUser),
];
