// Extracts the usable part of a peer's capability set. A later set replaces only the entries and descriptors that it
// names (H.245, B.2). All capabilities listed in any descriptor count as simultaneous; a peer that cannot handle a
// combination rejects the channel. A bridge sends the same set in every call, so results are cached by PDU.

import type { Capability, TerminalCapabilitySet } from '../codec/h245-capabilities.ts';
import { type H245Format, OIDS, readH245Formats } from './formats.ts';
import { SEQUENCE_NUMBER_OFFSET } from './local-capabilities.ts';

interface Entry {
  /** Formats that the peer can receive, in its order of preference. */
  readonly formats: readonly H245Format[];
  readonly eventsPayloadType: number | undefined;
  /** The peer accepts DTMF as `signal`. Every peer accepts `alphanumeric`. */
  readonly hasSignal: boolean;
}

interface Tables {
  /** A null entry has been withdrawn. */
  readonly entries: ReadonlyMap<number, Entry | null>;
  readonly descriptors: ReadonlyMap<number, readonly number[]>;
  /** H.264 packetization mode. Undefined if this set does not specify it. */
  readonly hasNonInterleaved: boolean | undefined;
}

/** Immutable and shared between calls. */
export interface PeerCapabilities extends Entry, Tables {}

/** Maximum number of entries plus descriptor references, which limits the memory per call. */
const ITEMS_MAX = 2048;
/** The cache is searched linearly. */
const CACHE_SIZE_MAX = 16;
const REQUEST_FIRST_BYTE = 0x02;
const cache: { readonly pdu: Buffer; readonly capabilities: PeerCapabilities }[] = [];

function entryOf(capability: Capability): Entry {
  return {
    formats: readH245Formats({
      audioData: capability.receiveAudioCapability ?? capability.receiveAndTransmitAudioCapability,
      videoData: capability.receiveVideoCapability ?? capability.receiveAndTransmitVideoCapability,
    }),
    eventsPayloadType: capability.receiveRTPAudioTelephonyEventCapability?.dynamicRTPPayloadType,
    hasSignal: (capability.receiveUserInputCapability ?? capability.receiveAndTransmitUserInputCapability)?.dtmf === null,
  };
}

function summarize(tables: Tables): PeerCapabilities | null {
  const { entries, descriptors } = tables;
  const listed = descriptors.size > 0 ? [...descriptors.values()].flat() : [...entries.keys()];
  if (listed.length + entries.size > ITEMS_MAX) return null;
  // Gateways omit non-codec capabilities from their descriptors.
  const allEntries = [...entries.values()];
  return {
    ...tables,
    formats: [...new Set(listed)].flatMap((number) => entries.get(number)?.formats ?? []),
    eventsPayloadType: allEntries.find((entry) => entry?.eventsPayloadType)?.eventsPayloadType,
    hasSignal: allEntries.some((entry) => entry?.hasSignal),
  };
}

/** Parses and caches a capability set. `pdu` is the encoded request. Returns null if the set is too large. */
export function parsePeerCapabilities(set: TerminalCapabilitySet, pdu: Uint8Array): PeerCapabilities | null {
  const packetization = set.multiplexCapability?.h2250Capability?.mediaPacketizationCapability;
  const capabilities = summarize({
    entries: new Map(
      set.capabilityTable?.map((item) => [item.capabilityTableEntryNumber, item.capability ? entryOf(item.capability) : null]),
    ),
    descriptors: new Map(
      set.capabilityDescriptors?.map((item) => [item.capabilityDescriptorNumber, item.simultaneousCapabilities?.flat() ?? []]),
    ),
    hasNonInterleaved: packetization?.rtpPayloadType?.some(({ payloadDescriptor }) => payloadDescriptor.oid === OIDS.nonInterleaved),
  });
  if (capabilities !== null && cache.unshift({ pdu: Buffer.from(pdu), capabilities }) > CACHE_SIZE_MAX) cache.pop();
  return capabilities;
}

/**
 * Looks up the request at the start of `bytes` in the cache, ignoring its sequence number. A prefix match suffices,
 * because PER is self-delimiting.
 */
export function findCachedCapabilities(bytes: Uint8Array): (typeof cache)[number] | undefined {
  if (bytes[0] !== REQUEST_FIRST_BYTE) return undefined;
  const from = SEQUENCE_NUMBER_OFFSET + 1;
  return cache.find(({ pdu }) => pdu.length <= bytes.length && pdu[1] === bytes[1] && pdu.compare(bytes, from, pdu.length, from) === 0);
}

export const isEmptyCapabilitySet = ({ entries, descriptors }: PeerCapabilities): boolean => entries.size + descriptors.size === 0;

/** Merges a later set into the previous one. Returns null if the result is too large. */
export function mergeCapabilities(previous: PeerCapabilities | null, change: PeerCapabilities): PeerCapabilities | null {
  if (previous === null || previous === change || isEmptyCapabilitySet(change)) return change;
  return summarize({
    entries: new Map([...previous.entries, ...change.entries]),
    descriptors: new Map([...previous.descriptors, ...change.descriptors]),
    hasNonInterleaved: change.hasNonInterleaved ?? previous.hasNonInterleaved,
  });
}
