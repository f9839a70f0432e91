// Calls the OpenSSL inside the Node binary through koffi, for SRTP ciphers without per-packet allocations and for the
// DTLS handshake, which Node does not expose. No pointer leaves this file and every range is checked first, because a
// bad pointer crashes the process silently. Only public OpenSSL 3 functions are used. The error queue is shared with
// node:crypto, so it is always left empty.

import { generateKeyPairSync, randomInt } from 'node:crypto';
import type Koffi from 'koffi';
import { assert } from '../../base/assert.ts';
import { read16, read32, write16, write32 } from '../../base/binary/big-endian.ts';
import { keyedStates } from './codec/srtp-auth.ts';
import {
  type CipherFactory,
  deriveKeys,
  type PacketCipher,
  portableCipher,
  type SessionKeys,
  SRTP_SUITES,
  type SrtpSuite,
} from './codec/srtp-cipher.ts';
import { bindOpenSsl, type OpenSslCalls } from './openssl-calls.ts';
import { loadKoffi } from './udp/linux-calls.ts';

/** The result of a completed handshake. */
export interface DtlsSession {
  /** Null if the peers have no SRTP profile in common. */
  readonly suite: SrtpSuite | null;
  /** Both keys and then both salts, the client's first (RFC 5764, 4.2). Sized for the longest suite. */
  readonly keyingMaterial: Uint8Array;
  /** DER-encoded. */
  readonly peerCertificate: Uint8Array;
  /** The master secret (48 bytes), the server random and the client random (32 bytes each). */
  readonly secrets: Uint8Array;
  /** A prepared close_notify record, to send on leaving. */
  readonly closeNotify: Uint8Array;
}

export interface DtlsStep {
  /** Records to send, each at most DTLS_MTU_BYTES long. */
  readonly records: Uint8Array;
  /** Null while in progress, or a string with the reason for a failure. Once it is not null, the handshake has been freed. */
  readonly outcome: DtlsSession | string | null;
}

/** A DTLS 1.2 handshake with AES-128-GCM, which every WebRTC peer must support (RFC 8827, 6.5). It uses 80 kB until freed. */
export interface DtlsHandshake {
  /** With a null datagram, starts the handshake or retransmits a flight that has timed out. */
  step(datagram: Uint8Array | null): DtlsStep;
  free(): void;
}

export interface OpenSsl {
  readonly cipher: CipherFactory;
  /** Returns the process's self-signed certificate, DER-encoded. */
  certificate(): Uint8Array;
  /** `suites` is in order of preference. */
  handshake(isClient: boolean, suites: readonly SrtpSuite[]): DtlsHandshake;
}

export const DTLS_MTU_BYTES = 1_200;

const BIO_CTRL_RESET = 1;
const BIO_CTRL_PENDING = 10;
const DTLS_CTRL_HANDLE_TIMEOUT = 74;
const DTLS1_2_VERSION = 0xfefd;
const EVP_CTRL_AEAD_GET_TAG = 0x10;
const EVP_CTRL_AEAD_SET_TAG = 0x11;
const MBSTRING_ASC = 0x1001;
const SSL_CTRL_SET_MTU = 17;
const SSL_CTRL_MODE = 33;
const SSL_CTRL_SET_SESS_CACHE_MODE = 44;
const SSL_CTRL_SET_GROUPS_LIST = 92;
const SSL_CTRL_SET_MAX_PROTO_VERSION = 124;
const SSL_ERROR_WANT_READ = 2;
const SSL_MODE_NO_AUTO_CHAIN = 8;
const SSL_OP_CIPHER_SERVER_PREFERENCE = 0x40_0000;
const SSL_OP_LEGACY_SERVER_CONNECT = 4;
const SSL_OP_NO_QUERY_MTU = 0x1000;
const SSL_OP_NO_TICKET = 0x4000;
const SSL_VERIFY_PEER = 1;
const SSL_VERIFY_FAIL_IF_NO_PEER_CERT = 2;
const X509_VERSION_3 = 2;

const PROFILES: Readonly<Record<SrtpSuite, string>> = {
  AEAD_AES_128_GCM: 'SRTP_AEAD_AES_128_GCM',
  AES_CM_128_HMAC_SHA1_80: 'SRTP_AES128_CM_SHA1_80',
};
/** The order that browsers use. By default OpenSSL may prefer P-384, which costs both sides several times as much. */
const GROUPS = Buffer.from('X25519:P-256:P-384\0');
const EXPORTER_LABEL = 'EXTRACTOR-dtls_srtp';
const DAY_S = 86_400;
/** OpenSSL waits one second before retransmitting a flight, which would dominate the join time. Browsers also wait less. */
const RETRANSMIT_US_FIRST = 250_000;
const RETRANSMIT_US_MAX = 8_000_000;

/** Offsets in the scratch memory, one per purpose. */
const IV = 0;
const SUFFIX = 16;
const OUTPUT_LENGTH = 20;
const CURSOR = 24;
const KEY = 48;
/** The second block of an HMAC's outer hash: the inner digest, and then constant padding. */
const OUTER_BLOCK = 64;
/** A SHA_CTX as defined in sha.h: five state words, two words of bit count, a block, and its fill level. */
const SHA = 128;
const SHA_WORDS = 24;
const scratch = new Uint8Array(new ArrayBuffer(SHA + 4 * SHA_WORDS));
const shaWords = new Int32Array(scratch.buffer, SHA, SHA_WORDS);
const scratchView = new DataView(scratch.buffer);
scratch[OUTER_BLOCK + 20] = 0x80;
scratchView.setInt32(OUTER_BLOCK + 60, (64 + 20) * 8);

// Set by `load` before any code below runs.
let koffi: typeof Koffi;
let c: OpenSslCalls;
let scratchAt = 0;
/** Addresses in the scratch memory. V8 would allocate each sum again for every call. */
let [ivAt, keyAt, outputLengthAt, outerBlockAt, shaAt] = [0, 0, 0, 0, 0];
/**
 * All streams share one context per algorithm, and set their key with each IV. With hundreds of streams, expanding a key
 * takes less time than fetching a stream's own context from memory.
 */
let gcmContext = 0;
let counterContext = 0;
let loaded: OpenSsl | string | undefined;

/** Returns the library after its self-tests pass, or the reason it is unavailable. */
export function openSsl(): OpenSsl | string {
  loaded ??= load();
  return loaded;
}

/** Returns OpenSSL's ciphers if available. Otherwise returns the portable AES counter mode, which costs several times as much. */
export function fastestCipher(): CipherFactory {
  const library = openSsl();
  return typeof library === 'string' ? portableCipher : library.cipher;
}

function load(): OpenSsl | string {
  const found = loadKoffi();
  if (found === null) return 'calling OpenSSL requires 64-bit Linux and koffi with its native addon';
  koffi = found;
  try {
    c = bindOpenSsl(koffi);
    scratchAt = addressOf(scratch);
    [ivAt, keyAt, outputLengthAt] = [scratchAt + IV, scratchAt + KEY, scratchAt + OUTPUT_LENGTH];
    [outerBlockAt, shaAt] = [scratchAt + OUTER_BLOCK, scratchAt + SHA];
    gcmContext = cipherContext(c.EVP_aes_128_gcm());
    counterContext = cipherContext(c.EVP_aes_128_ctr());
    selfTestGcm();
    selfTestCounterMode();
  } catch (error) {
    return `the OpenSSL in this Node.js binary cannot be used (${(error as Error).message})`;
  }
  let identity: Identity | undefined;
  const getIdentity = (): Identity => (identity ??= createIdentity());
  return {
    cipher: (suite, keys, isRtcp) => (suite === 'AEAD_AES_128_GCM' ? new GcmCipher(keys, isRtcp) : new CounterCipher(keys)),
    certificate: () => getIdentity().certificate,
    handshake: (isClient, suites) => new Handshake(getIdentity(), isClient, suites),
  };
}

/** RFC 7714, 16.1.1. */
function selfTestGcm(): void {
  const keys = { cipher: Uint8Array.from({ length: 16 }, (_, at) => at), salt: Buffer.from('Quid pro quo'), auth: new Uint8Array() };
  const packet = Buffer.alloc(66);
  packet.write('8040f17b8041f8d35501a0b2', 'hex');
  packet.write('Gallia est omnis divisa in partes tres', 12);
  new GcmCipher(keys, false).seal(packet, 0, 12, 50, 0x5501a0b2, 0xf17b, 0, 50);
  const sealed = 'f24de3a3fb34de6cacba861c9d7e4bcabe633bd50d294e6f42a5f47a51c7d19b36de3adf8833899d7f27beb16a9152cf765ee4390cce';
  assert(packet.toString('hex', 12) === sealed, 'it fails the test vector of RFC 7714');
}

/** The cipher relies on a structure layout, so it is compared with the portable implementation. */
function selfTestCounterMode(): void {
  const { rtp } = deriveKeys(new Uint8Array(30));
  const sealedBy = (cipher: PacketCipher): Buffer => {
    const packet = Buffer.alloc(110);
    cipher.seal(packet, 0, 12, 100, 1, 2, 3, 100);
    return packet;
  };
  assert(sealedBy(new CounterCipher(rtp)).equals(sealedBy(portableCipher('AES_CM_128_HMAC_SHA1_80', rtp, false))), 'its SHA-1 differs');
}

/** Valid while `bytes` is referenced, because an ArrayBuffer's memory does not move. */
const addressOf = (bytes: Uint8Array): number => Number(koffi.address(bytes.buffer)) + bytes.byteOffset;

function takeError(): string {
  const reason = c.ERR_reason_error_string(c.ERR_get_error());
  c.ERR_clear_error();
  return reason ?? 'no reason given';
}

/** Checks calls that fail only for lack of memory or of an algorithm, so that no null pointer is used. */
function checkResult(result: number): number {
  if (result <= 0) throw new Error(`OpenSSL: ${takeError()}`);
  return result;
}

/** Cached, because nearly all packets are in the same few arrays and an address lookup costs as much as a packet. */
const addresses = new WeakMap<Uint8Array, number>();

function checkedAddress(bytes: Uint8Array, start: number, payload: number, end: number, tagAt: number, tagBytes: number): number {
  assert(
    start >= 0 && start <= payload && payload <= end && end <= tagAt && tagAt + tagBytes <= bytes.length,
    'the packet must lie within its buffer',
  );
  let address = addresses.get(bytes);
  if (address === undefined) {
    address = addressOf(bytes);
    addresses.set(bytes, address);
  }
  return address;
}

function cipherContext(algorithm: number): number {
  const context = checkResult(c.EVP_CIPHER_CTX_new());
  checkResult(c.EVP_EncryptInit(context, algorithm, 0, 0));
  return context;
}

/** Keeps its secrets as 32-bit words in fields, because an array would cost each packet two more cache misses. */
class AesCipher {
  #key0: number;
  #key1: number;
  #key2: number;
  #key3: number;
  #salt0: number;
  #salt1: number;
  #salt2: number;
  #salt3: number;

  constructor({ cipher, salt }: SessionKeys) {
    this.#key0 = read32(cipher, 0);
    this.#key1 = read32(cipher, 4);
    this.#key2 = read32(cipher, 8);
    this.#key3 = read32(cipher, 12);
    this.#salt0 = read32(salt, 0);
    this.#salt1 = read32(salt, 4);
    this.#salt2 = read32(salt, 8);
    this.#salt3 = salt.length > 12 ? read16(salt, 12) << 16 : 0;
  }

  protected aesWords(): number[] {
    return [this.#key0, this.#key1, this.#key2, this.#key3, this.#salt0, this.#salt1, this.#salt2, this.#salt3];
  }

  protected loadAesWords(words: Int32Array, at: number): void {
    this.#key0 = words[at] as number;
    this.#key1 = words[at + 1] as number;
    this.#key2 = words[at + 2] as number;
    this.#key3 = words[at + 3] as number;
    this.#salt0 = words[at + 4] as number;
    this.#salt1 = words[at + 5] as number;
    this.#salt2 = words[at + 6] as number;
    this.#salt3 = words[at + 7] as number;
  }

  /** Starts a packet. The IV is the salt XORed with the four given words. */
  protected begin(context: number, encrypts: 0 | 1, word0: number, word1: number, word2: number, word3: number): void {
    scratchView.setInt32(KEY, this.#key0);
    scratchView.setInt32(KEY + 4, this.#key1);
    scratchView.setInt32(KEY + 8, this.#key2);
    scratchView.setInt32(KEY + 12, this.#key3);
    scratchView.setInt32(IV, this.#salt0 ^ word0);
    scratchView.setInt32(IV + 4, this.#salt1 ^ word1);
    scratchView.setInt32(IV + 8, this.#salt2 ^ word2);
    scratchView.setInt32(IV + 12, this.#salt3 ^ word3);
    if (encrypts === 1) c.EVP_EncryptInit(context, 0, keyAt, ivAt);
    else c.EVP_DecryptInit(context, 0, keyAt, ivAt);
  }
}

const GCM = SRTP_SUITES.AEAD_AES_128_GCM;
const COUNTER = SRTP_SUITES.AES_CM_128_HMAC_SHA1_80;

class GcmCipher extends AesCipher implements PacketCipher {
  readonly #isRtcp: boolean;

  constructor(keys: SessionKeys, isRtcp: boolean) {
    super(keys);
    this.#isRtcp = isRtcp;
  }

  seal(bytes: Uint8Array, start: number, payload: number, end: number, ssrc: number, index: number, suffix: number, tagAt: number): void {
    const at = checkedAddress(bytes, start, payload, end, tagAt, GCM.tagBytes);
    this.#crypt(1, at + start, payload - start, end - payload, ssrc, index, suffix);
    c.EVP_CipherFinal_ex(gcmContext, 0, outputLengthAt);
    c.EVP_CIPHER_CTX_ctrl(gcmContext, EVP_CTRL_AEAD_GET_TAG, GCM.tagBytes, at + tagAt);
  }

  open(bytes: Uint8Array, start: number, payload: number, end: number, ssrc: number, index: number, suffix: number, tagAt: number) {
    const at = checkedAddress(bytes, start, payload, end, tagAt, GCM.tagBytes);
    this.#crypt(0, at + start, payload - start, end - payload, ssrc, index, suffix);
    c.EVP_CIPHER_CTX_ctrl(gcmContext, EVP_CTRL_AEAD_SET_TAG, GCM.tagBytes, at + tagAt);
    if (c.EVP_CipherFinal_ex(gcmContext, 0, outputLengthAt) === 1) return true;
    c.ERR_clear_error();
    return false;
  }

  #crypt(encrypts: 0 | 1, at: number, clearBytes: number, secretBytes: number, ssrc: number, index: number, suffix: number): void {
    // Two zero bytes, the SSRC and the 48-bit index (RFC 7714, 8.1 and 9.1).
    this.begin(gcmContext, encrypts, ssrc >>> 16, (ssrc << 16) | (index / 2 ** 32), index, 0);
    c.EVP_Cipher(gcmContext, 0, at, clearBytes);
    // For RTP, the rollover counter is only in the IV.
    if (this.#isRtcp) {
      scratchView.setInt32(SUFFIX, suffix);
      c.EVP_Cipher(gcmContext, 0, scratchAt + SUFFIX, 4);
    }
    const secretAt = at + clearBytes;
    c.EVP_Cipher(gcmContext, secretAt, secretAt, secretBytes);
  }
}

class CounterCipher extends AesCipher implements PacketCipher {
  /** The SHA-1 states after the HMAC's two key blocks. */
  #inner0: number;
  #inner1: number;
  #inner2: number;
  #inner3: number;
  #inner4: number;
  #outer0: number;
  #outer1: number;
  #outer2: number;
  #outer3: number;
  #outer4: number;

  constructor(keys: SessionKeys) {
    super(keys);
    const { inner, outer } = keyedStates(keys.auth);
    [this.#inner0, this.#inner1, this.#inner2, this.#inner3, this.#inner4] = inner;
    [this.#outer0, this.#outer1, this.#outer2, this.#outer3, this.#outer4] = outer;
  }

  seal(bytes: Uint8Array, start: number, payload: number, end: number, ssrc: number, index: number, suffix: number, tagAt: number): void {
    const at = checkedAddress(bytes, start, payload, end, tagAt, COUNTER.tagBytes);
    this.#crypt(at + payload, end - payload, ssrc, index);
    this.#digest(bytes, at, start, end, suffix);
    write16(bytes, write32(bytes, write32(bytes, tagAt, shaWords[0] as number), shaWords[1] as number), (shaWords[2] as number) >>> 16);
  }

  open(bytes: Uint8Array, start: number, payload: number, end: number, ssrc: number, index: number, suffix: number, tagAt: number) {
    const at = checkedAddress(bytes, start, payload, end, tagAt, COUNTER.tagBytes);
    this.#digest(bytes, at, start, end, suffix);
    const difference =
      (read32(bytes, tagAt) ^ (shaWords[0] as number)) |
      (read32(bytes, tagAt + 4) ^ (shaWords[1] as number)) |
      (read16(bytes, tagAt + 8) ^ ((shaWords[2] as number) >>> 16));
    if (difference === 0) this.#crypt(at + payload, end - payload, ssrc, index);
    return difference === 0;
  }

  saveKeys(words: Int32Array, at: number): void {
    const inner = [this.#inner0, this.#inner1, this.#inner2, this.#inner3, this.#inner4];
    words.set([...this.aesWords(), ...inner, this.#outer0, this.#outer1, this.#outer2, this.#outer3, this.#outer4], at);
  }

  loadKeys(words: Int32Array, at: number): void {
    this.loadAesWords(words, at);
    this.#inner0 = words[at + 8] as number;
    this.#inner1 = words[at + 9] as number;
    this.#inner2 = words[at + 10] as number;
    this.#inner3 = words[at + 11] as number;
    this.#inner4 = words[at + 12] as number;
    this.#outer0 = words[at + 13] as number;
    this.#outer1 = words[at + 14] as number;
    this.#outer2 = words[at + 15] as number;
    this.#outer3 = words[at + 16] as number;
    this.#outer4 = words[at + 17] as number;
  }

  #crypt(at: number, length: number, ssrc: number, index: number): void {
    // Four zero bytes, the SSRC, the 48-bit index and the block counter (RFC 3711, 4.1.1).
    this.begin(counterContext, 1, 0, ssrc, index / 0x1_0000, index << 16);
    c.EVP_Cipher(counterContext, at, at, length);
  }

  /**
   * Leaves the HMAC in the first five `shaWords`. OpenSSL's own HMAC keeps its key states in several memory blocks, and
   * fetching them takes longer than hashing.
   */
  #digest(bytes: Uint8Array, at: number, start: number, end: number, suffix: number): void {
    // The suffix briefly replaces the bytes after the packet, which saves a call. They lie before the end of the tag.
    const replaced = read32(bytes, end);
    write32(bytes, end, suffix);
    restoreShaState(this.#inner0, this.#inner1, this.#inner2, this.#inner3, this.#inner4);
    c.SHA1_Update(shaAt, at + start, end + 4 - start);
    write32(bytes, end, replaced);
    c.SHA1_Final(outerBlockAt, shaAt);
    restoreShaState(this.#outer0, this.#outer1, this.#outer2, this.#outer3, this.#outer4);
    c.SHA1_Transform(shaAt, outerBlockAt);
  }
}

/** Restores the state after a 512-bit key block. SHA1_Final has left the block buffer empty. */
function restoreShaState(word0: number, word1: number, word2: number, word3: number, word4: number): void {
  shaWords[0] = word0;
  shaWords[1] = word1;
  shaWords[2] = word2;
  shaWords[3] = word3;
  shaWords[4] = word4;
  shaWords[5] = 512;
}

/** Lives as long as the process. */
interface Identity {
  readonly context: number;
  readonly certificate: Uint8Array;
  readonly retransmitCallback: number;
}

/** Returns a pointer to a pointer to `bytes`, as the DER functions require. */
function cursorAt(bytes: Uint8Array): number {
  scratchView.setBigInt64(CURSOR, BigInt(addressOf(bytes)), true);
  return scratchAt + CURSOR;
}

function derOf(certificate: number): Uint8Array {
  const bytes = new Uint8Array(certificate === 0 ? 0 : Math.max(0, c.i2d_X509(certificate, 0)));
  if (bytes.length > 0) c.i2d_X509(certificate, cursorAt(bytes));
  return bytes;
}

const registerCallback = (parameters: string[], callback: (first: number, second: number) => number): number =>
  Number(koffi.address(koffi.register(callback, koffi.pointer(koffi.proto('int', parameters)))));

function createIdentity(): Identity {
  const keyBytes = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'der' });
  const key = checkResult(c.d2i_AutoPrivateKey(0, cursorAt(keyBytes), keyBytes.length));
  keyBytes.fill(0);
  const certificate = checkResult(c.X509_new());
  const name = c.X509_get_subject_name(certificate);
  checkResult(c.X509_set_version(certificate, X509_VERSION_3));
  checkResult(c.ASN1_INTEGER_set(c.X509_get_serialNumber(certificate), randomInt(1, 2 ** 47)));
  checkResult(c.X509_gmtime_adj(c.X509_getm_notBefore(certificate), -DAY_S));
  checkResult(c.X509_gmtime_adj(c.X509_getm_notAfter(certificate), 365 * DAY_S));
  checkResult(c.X509_NAME_add_entry_by_txt(name, 'CN', MBSTRING_ASC, 'quilt-swarm', -1, -1, 0));
  checkResult(c.X509_set_issuer_name(certificate, name));
  checkResult(c.X509_set_pubkey(certificate, key));
  checkResult(c.X509_sign(certificate, key, c.EVP_sha256()));

  const context = checkResult(c.SSL_CTX_new(c.DTLS_method()));
  checkResult(c.SSL_CTX_use_certificate(context, certificate));
  checkResult(c.SSL_CTX_use_PrivateKey(context, key));
  // Security level 1, as in browsers, because some servers still present 1,024-bit RSA keys.
  checkResult(c.SSL_CTX_set_cipher_list(context, 'ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:@SECLEVEL=1'));
  checkResult(c.SSL_CTX_ctrl(context, SSL_CTRL_SET_MAX_PROTO_VERSION, DTLS1_2_VERSION, 0));
  checkResult(c.SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS_LIST, 0, addressOf(GROUPS)));
  c.SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, 0, 0);
  c.SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_NO_AUTO_CHAIN, 0);
  c.SSL_CTX_set_options(context, SSL_OP_NO_QUERY_MTU | SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
  // WebRTC never renegotiates (RFC 8827, 6.5), so a server need not signal secure renegotiation.
  c.SSL_CTX_set_options(context, SSL_OP_LEGACY_SERVER_CONNECT);
  // Any certificate is accepted here. The caller verifies it against the fingerprint.
  const acceptAnyCertificate = registerCallback(['int64', 'int64'], () => 1);
  c.SSL_CTX_set_cert_verify_callback(context, acceptAnyCertificate, 0);
  c.SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, 0);
  const retransmitCallback = registerCallback(['int64', 'int'], (_, lastUs) =>
    Math.min(RETRANSMIT_US_MAX, 2 * lastUs || RETRANSMIT_US_FIRST),
  );
  c.ERR_clear_error();
  return { context, certificate: derOf(certificate), retransmitCallback };
}

class Handshake implements DtlsHandshake {
  /** 0 once freed. It owns the two BIOs. */
  #ssl: number;
  readonly #input = checkResult(c.BIO_new(c.BIO_s_mem()));
  readonly #output = checkResult(c.BIO_new(c.BIO_s_mem()));
  readonly #suites: readonly SrtpSuite[];

  constructor(identity: Identity, isClient: boolean, suites: readonly SrtpSuite[]) {
    const ssl = checkResult(c.SSL_new(identity.context));
    this.#ssl = ssl;
    this.#suites = suites;
    c.SSL_set_bio(ssl, this.#input, this.#output);
    c.SSL_ctrl(ssl, SSL_CTRL_SET_MTU, DTLS_MTU_BYTES, 0);
    c.SSL_set_tlsext_use_srtp(ssl, suites.map((suite) => PROFILES[suite]).join(':'));
    c.DTLS_set_timer_cb(ssl, identity.retransmitCallback);
    if (isClient) c.SSL_set_connect_state(ssl);
    else c.SSL_set_accept_state(ssl);
  }

  step(datagram: Uint8Array | null): DtlsStep {
    const ssl = this.#ssl;
    assert(ssl !== 0, 'the handshake must still be in progress');
    if (datagram === null) c.SSL_ctrl(ssl, DTLS_CTRL_HANDLE_TIMEOUT, 0, 0);
    else if (datagram.length > 0) c.BIO_write(this.#input, addressOf(datagram), datagram.length);
    const result = c.SSL_do_handshake(ssl);
    const failure = result === 1 || c.SSL_get_error(ssl, result) === SSL_ERROR_WANT_READ ? null : takeError();
    // Unread bytes must not be joined with the next datagram.
    c.BIO_ctrl(this.#input, BIO_CTRL_RESET, 0, 0);
    const records = this.#readOutput();
    const outcome = result === 1 ? this.#exportSession() : failure;
    if (outcome !== null) this.free();
    c.ERR_clear_error();
    return { records, outcome };
  }

  free(): void {
    c.SSL_free(this.#ssl);
    this.#ssl = 0;
  }

  #readOutput(): Uint8Array {
    const bytes = new Uint8Array(c.BIO_ctrl(this.#output, BIO_CTRL_PENDING, 0, 0));
    if (bytes.length > 0) c.BIO_read(this.#output, addressOf(bytes), bytes.length);
    return bytes;
  }

  #exportSession(): DtlsSession {
    const ssl = this.#ssl;
    // The structure's first member is its name.
    const profile = c.SSL_get_selected_srtp_profile(ssl);
    const name: unknown = profile === 0 ? null : koffi.decode(BigInt(profile), 'str');
    const keyingMaterial = new Uint8Array(60);
    checkResult(c.SSL_export_keying_material(ssl, addressOf(keyingMaterial), 60, EXPORTER_LABEL, EXPORTER_LABEL.length, 0, 0, 0));
    const secrets = new Uint8Array(48 + 32 + 32);
    const at = addressOf(secrets);
    c.SSL_SESSION_get_master_key(checkResult(c.SSL_get_session(ssl)), at, 48);
    c.SSL_get_server_random(ssl, at + 48, 32);
    c.SSL_get_client_random(ssl, at + 80, 32);
    const peerCertificate = derOf(c.SSL_get0_peer_certificate(ssl));
    c.SSL_shutdown(ssl);
    const suite = this.#suites.find((each) => PROFILES[each] === name) ?? null;
    return { suite, keyingMaterial, peerCertificate, secrets, closeNotify: this.#readOutput() };
  }
}
