// SRTP and SRTCP (RFC 3711, and RFC 7714 for GCM): protects outgoing packets, and authenticates, replay-checks and
// decrypts incoming ones. It works in place, so that the packet engine can use its arenas, and tracks the packet index
// per SSRC; the cipher is injected. MKIs and rekeying are not supported, and protocols/media/sdp/sdp-negotiate.ts accepts no line that
// needs them.

import { assert } from '../../../base/assert.ts';
import { read16, read32, unwrap16, write32 } from '../../../base/binary/big-endian.ts';
import { rtpPayloadStart } from './rtp.ts';
import {
  type CipherFactory,
  deriveKeys,
  type PacketCipher,
  portableCipher,
  type SessionKeys,
  SRTP_SUITES,
  type SrtpSuite,
} from './srtp-cipher.ts';

/** The master key of one direction: 16 bytes, followed by the suite's salt. */
export interface MasterKey {
  readonly suite: SrtpSuite;
  readonly keyAndSalt: Uint8Array;
}

/** A master key that is exchanged in SDP (RFC 4568). */
export interface SrtpKey extends MasterKey {
  readonly suite: 'AES_CM_128_HMAC_SHA1_80';
}

/** Error results of unprotecting a packet, returned instead of its length. */
export const SRTP_MALFORMED = -1;
export const SRTP_NOT_AUTHENTIC = -2;
export const SRTP_REPLAYED = -3;

/** The RTCP header and sender SSRC stay in the clear (RFC 3711, 3.4). */
const RTCP_CLEAR_BYTES = 8;
const RTCP_INDEX_BYTES = 4;
/** The E flag, which precedes the 31-bit index. */
const ENCRYPTED = 1 << 31;
/** Maximum number of SSRCs per direction. Beyond it, the least recently used one is evicted. */
export const SSRC_COUNT_MAX = 1_024;
/**
 * Number of evicted SSRCs whose index is kept. Without its rollover counter, a source that was only muted could never
 * be decrypted again.
 */
const EVICTED_MAX = 8_192;
/** Size of the replay window in packets. As in browsers, it must be large enough for video retransmissions. */
export const REPLAY_WINDOW = 1_024;

const rolloversOf = (index: number): number => Math.floor(index / 0x1_0000);

/** Returns the 48-bit index for a sequence number that is nearest to the highest known index (RFC 3711, 3.3.1 and appendix A). */
function estimateIndex(highest: number, sequence: number): number {
  const index = unwrap16(sequence, highest);
  return index < 0 ? index + 0x1_0000 : index;
}

interface Source {
  readonly ssrc: number;
  highest: number;
  /** The flow's packet count when this source was last used. */
  lastUse: number;
  /** A ring with one bit per index, allocated at the first gap. Until then, all indexes from `first` to `highest` have arrived. */
  seen: Uint8Array | null;
  readonly first: number;
}

function setSeenBit(seen: Uint8Array, index: number, bit: 0 | 1): void {
  const at = (index % REPLAY_WINDOW) >> 3;
  seen[at] = ((seen[at] as number) & ~(1 << (index & 7))) | (bit << (index & 7));
}

function isReplay(source: Source | undefined, index: number): boolean {
  if (source === undefined || index > source.highest) return false;
  if (index <= source.highest - REPLAY_WINDOW) return true;
  if (source.seen === null) return index >= source.first;
  return (((source.seen[(index % REPLAY_WINDOW) >> 3] as number) >> (index & 7)) & 1) === 1;
}

function recordReceived(source: Source, index: number): void {
  const { first, highest } = source;
  if (source.seen === null) {
    if (index === highest + 1) return;
    source.seen = new Uint8Array(REPLAY_WINDOW / 8);
    for (let receivedIndex = Math.max(first, highest - REPLAY_WINDOW); receivedIndex <= highest; receivedIndex++)
      setSeenBit(source.seen, receivedIndex, 1);
  }
  for (let missedIndex = Math.max(highest + 1, index - REPLAY_WINDOW); missedIndex < index; missedIndex++)
    setSeenBit(source.seen, missedIndex, 0);
  setSeenBit(source.seen, index, 1);
}

/** The state for RTP or RTCP in one direction. A sender or receiver is its own RTP flow, which saves a cache miss per packet. */
class Flow {
  #cipher: PacketCipher | null = null;
  #uses = 0;
  /** Most flows have one or two sources, and with thousands of flows a map lookup costs several cache misses. */
  #newest: Source | undefined;
  #secondNewest: Source | undefined;
  readonly layout: (typeof SRTP_SUITES)[SrtpSuite];
  readonly #sources = new Map<number, Source>();
  /** The highest index of each evicted SSRC, oldest first. */
  evicted: Map<number, number> | null = null;
  readonly createCipher: () => PacketCipher;

  constructor(createCipher: CipherFactory, suite: SrtpSuite, keys: SessionKeys, isRtcp: boolean) {
    this.layout = SRTP_SUITES[suite];
    this.createCipher = () => createCipher(suite, keys, isRtcp);
  }

  /** Created on first use, because many flows never carry a packet. */
  get cipher(): PacketCipher {
    this.#cipher ??= this.createCipher();
    return this.#cipher;
  }

  sourceOf(ssrc: number): Source | undefined {
    if (this.#newest?.ssrc === ssrc) return this.#newest;
    return this.#secondNewest?.ssrc === ssrc ? this.#secondNewest : this.#sources.get(ssrc);
  }

  advance(ssrc: number, source: Source | undefined, index: number): void {
    if (source === undefined) return this.#add(ssrc, index);
    source.lastUse = this.#uses++;
    if (index > source.highest) source.highest = index;
  }

  /** Records that all packets of a known source up to `index` were handled elsewhere, in order. */
  advanceThrough(ssrc: number, index: number): void {
    const source = this.sourceOf(ssrc) as Source;
    const { seen, highest } = source;
    if (seen !== null) for (let each = Math.max(highest, index - REPLAY_WINDOW) + 1; each <= index; each++) setSeenBit(seen, each, 1);
    this.advance(ssrc, source, index);
  }

  #add(ssrc: number, index: number): void {
    const sources = this.#sources;
    this.evicted?.delete(ssrc);
    if (sources.size === SSRC_COUNT_MAX) {
      const [leastRecentSsrc, { highest }] = sources.entries().reduce((one, other) => (one[1].lastUse < other[1].lastUse ? one : other));
      sources.delete(leastRecentSsrc);
      this.evicted ??= new Map();
      if (highest >= 0x8000) this.evicted.set(leastRecentSsrc, highest);
      if (this.evicted.size > EVICTED_MAX) this.evicted.delete(this.evicted.keys().next().value as number);
    }
    // The source that was just evicted must not stay cached.
    this.#secondNewest = this.#newest && sources.get(this.#newest.ssrc);
    this.#newest = { ssrc, highest: index, lastUse: this.#uses++, seen: null, first: index };
    sources.set(ssrc, this.#newest);
  }
}

/** Each method protects the packet at bytes[start, start + length) in place and returns its new length. The buffer must have room for it. */
export class SrtpSender extends Flow {
  readonly #rtcp: Flow;
  /** One counter for all SSRCs, because a receiver only requires it to increase. */
  #rtcpIndex = 0;

  constructor({ suite, keyAndSalt }: MasterKey, createCipher: CipherFactory = portableCipher) {
    const keys = deriveKeys(keyAndSalt);
    super(createCipher, suite, keys.rtp, false);
    this.#rtcp = new Flow(createCipher, suite, keys.rtcp, true);
  }

  /**
   * Sequence numbers must increase, except for retransmissions, and should start below 32,768. Otherwise a receiver
   * that misses the first packets may guess the wrong rollover counter (RFC 3711, 3.3.1).
   */
  protect(bytes: Uint8Array, start: number, length: number): number {
    const { tagBytes } = this.layout;
    const end = start + length;
    const payload = rtpPayloadStart(bytes, start, end);
    assert(payload >= 0 && end + tagBytes <= bytes.length, 'expected an RTP packet with room for its tag');
    const ssrc = read32(bytes, start + 8);
    const sequence = read16(bytes, start + 2);
    const source = this.sourceOf(ssrc);
    const index = estimateIndex(source?.highest ?? this.evicted?.get(ssrc) ?? sequence, sequence);
    this.advance(ssrc, source, index);
    this.cipher.seal(bytes, start, payload, end, ssrc, index, rolloversOf(index), end);
    return length + tagBytes;
  }

  protectRtcp(bytes: Uint8Array, start: number, length: number): number {
    const { tagBytes, rtcpTagAt, rtcpIndexAt } = this.layout;
    const end = start + length;
    assert(
      length >= RTCP_CLEAR_BYTES && end + RTCP_INDEX_BYTES + tagBytes <= bytes.length,
      'expected an RTCP packet with room for its tag',
    );
    const index = this.#rtcpIndex;
    const word = ENCRYPTED | index;
    this.#rtcpIndex = (index + 1) & ~ENCRYPTED;
    write32(bytes, end + rtcpIndexAt, word);
    this.#rtcp.cipher.seal(bytes, start, start + RTCP_CLEAR_BYTES, end, read32(bytes, start + 4), index, word, end + rtcpTagAt);
    return length + RTCP_INDEX_BYTES + tagBytes;
  }
}

/** Each method unprotects the packet at bytes[start, start + length) in place, and returns its plaintext length, or an error such as SRTP_MALFORMED. */
export class SrtpReceiver extends Flow {
  readonly #rtcp: Flow;

  constructor({ suite, keyAndSalt }: MasterKey, createCipher: CipherFactory = portableCipher) {
    const keys = deriveKeys(keyAndSalt);
    super(createCipher, suite, keys.rtp, false);
    this.#rtcp = new Flow(createCipher, suite, keys.rtcp, true);
  }

  unprotect(bytes: Uint8Array, start: number, length: number): number {
    const end = start + length - this.layout.tagBytes;
    const payload = rtpPayloadStart(bytes, start, end);
    if (payload < 0) return SRTP_MALFORMED;
    const ssrc = read32(bytes, start + 8);
    const sequence = read16(bytes, start + 2);
    const source = this.sourceOf(ssrc);
    const index = estimateIndex(source?.highest ?? this.evicted?.get(ssrc) ?? sequence, sequence);
    if (isReplay(source, index)) return SRTP_REPLAYED;
    if (!this.cipher.open(bytes, start, payload, end, ssrc, index, rolloversOf(index), end)) return SRTP_NOT_AUTHENTIC;
    if (source !== undefined) recordReceived(source, index);
    this.advance(ssrc, source, index);
    return end - start;
  }

  unprotectRtcp(bytes: Uint8Array, start: number, length: number): number {
    const { tagBytes, rtcpTagAt, rtcpIndexAt } = this.layout;
    const end = start + length - RTCP_INDEX_BYTES - tagBytes;
    if (end - start < RTCP_CLEAR_BYTES || (bytes[start] as number) >> 6 !== 2) return SRTP_MALFORMED;
    const ssrc = read32(bytes, start + 4);
    const word = read32(bytes, end + rtcpIndexAt);
    const index = word & ~ENCRYPTED;
    const source = this.#rtcp.sourceOf(ssrc);
    if (isReplay(source, index)) return SRTP_REPLAYED;
    const payload = (word & ENCRYPTED) === 0 ? end : start + RTCP_CLEAR_BYTES;
    if (!this.#rtcp.cipher.open(bytes, start, payload, end, ssrc, index, word, end + rtcpTagAt)) return SRTP_NOT_AUTHENTIC;
    if (source !== undefined) recordReceived(source, index);
    this.#rtcp.advance(ssrc, source, index);
    return end - start;
  }
}
