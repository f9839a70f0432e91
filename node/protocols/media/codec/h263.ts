// Generates synthetic H.263 frames as RTP payloads (RFC 2190, mode A). Each packet begins with a picture or GOB start
// code, so that a bridge that switches on intra frames can find them. The rest is filler and cannot be decoded.

const CIF = 3;
const CIF_GROUPS = 18;
const QUANTIZER = 10;
const MODE_A_BYTES = 4;
/** Size of the picture header, padded to whole bytes. A GOB header is shorter. */
const HEADER_BYTES = 7;
/** Contains no run of zeros that could be mistaken for a start code. */
const FILLER = 0x55;

export interface H263Frame {
  readonly isKeyframe: boolean;
  readonly frameNumber: number;
  /** Size of the bit stream. The result is never smaller than its headers. */
  readonly bytes: number;
}

export function h263Payloads({ isKeyframe, frameNumber, bytes }: H263Frame, packetBytesMax: number): Uint8Array[] {
  const count = Math.max(1, Math.ceil(bytes / (packetBytesMax - MODE_A_BYTES)));
  const inter = isKeyframe ? 0 : 1;
  const temporalReference = frameNumber & 0xff;
  // H.263, 5.1: start code, temporal reference, type, quantizer.
  const pictureHeader = [
    0,
    0,
    0x80 | (temporalReference >> 6),
    ((temporalReference << 2) & 0xff) | 2,
    (CIF << 2) | (inter << 1),
    QUANTIZER,
    FILLER >> 2,
  ];
  return Array.from({ length: count }, (_, index) => {
    const payload = new Uint8Array(MODE_A_BYTES + Math.max(HEADER_BYTES, Math.floor((bytes + index) / count))).fill(FILLER);
    // H.263, 5.2: start code, group number, frame ID, quantizer.
    const gobHeader = [0, 0, 0x80 | (Math.min(index, CIF_GROUPS - 1) << 2) | inter, QUANTIZER << 3];
    payload.set([0, (CIF << 5) | (inter << 4), 0, 0, ...(index === 0 ? pictureHeader : gobHeader)]);
    return payload;
  });
}
