// What is kept of a peer's capability set: the little that we can use. A later set changes the entries and descriptors
// that it names, and leaves the others (H.245, B.2). Whatever any descriptor lists counts as usable together; a peer that
// cannot do a pair rejects the channel. A bridge says the same in every call, so its bytes are digested once.

import type { Capability, TerminalCapabilitySet } from '../../wire/h323/h245-capabilities.ts';
import { type Format, OIDS, readFormats } from './formats.ts';
import { SEQUENCE_NUMBER_AT } from './own-capabilities.ts';

interface Entry {
  /** What it can receive, by its preference. */
  readonly formats: readonly Format[];
  readonly eventsPayloadType: number | undefined;
  /** It takes keys as `signal`; every peer takes `alphanumeric`. */
  readonly hasSignal: boolean;
}

interface Tables {
  /** Null: withdrawn. */
  readonly entries: ReadonlyMap<number, Entry | null>;
  readonly descriptors: ReadonlyMap<number, readonly number[]>;
  /** Of H.264; undefined: this set does not say. */
  readonly hasNonInterleaved: boolean | undefined;
}

/** Shared between calls, and never changed. */
export interface PeerCapabilities extends Entry, Tables {}

/** Entries, and mentions of them in descriptors: what a peer can make one call keep. */
const ITEMS_MAX = 2048;
/** They are searched one by one. */
const DIGESTS_MAX = 16;
const REQUEST_FIRST_BYTE = 0x02;
const digests: { readonly pdu: Buffer; readonly capabilities: PeerCapabilities }[] = [];

function entryOf(capability: Capability): Entry {
  return {
    formats: readFormats({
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
  // Gateways leave what is no codec out of their descriptors.
  const all = [...entries.values()];
  return {
    ...tables,
    formats: [...new Set(listed)].flatMap((number) => entries.get(number)?.formats ?? []),
    eventsPayloadType: all.find((entry) => entry?.eventsPayloadType)?.eventsPayloadType,
    hasSignal: all.some((entry) => entry?.hasSignal),
  };
}

/** `pdu`: the request as it came. Null: too large. */
export function digest(set: TerminalCapabilitySet, pdu: Uint8Array): PeerCapabilities | null {
  const packetization = set.multiplexCapability?.h2250Capability?.mediaPacketizationCapability;
  const capabilities = summarize({
    entries: new Map(set.capabilityTable?.map((one) => [one.capabilityTableEntryNumber, one.capability ? entryOf(one.capability) : null])),
    descriptors: new Map(
      set.capabilityDescriptors?.map((one) => [one.capabilityDescriptorNumber, one.simultaneousCapabilities?.flat() ?? []]),
    ),
    hasNonInterleaved: packetization?.rtpPayloadType?.some(({ payloadDescriptor }) => payloadDescriptor.oid === OIDS.nonInterleaved),
  });
  if (capabilities !== null && digests.unshift({ pdu: Buffer.from(pdu), capabilities }) > DIGESTS_MAX) digests.pop();
  return capabilities;
}

/** Of the request that `bytes` begin with, if it was seen before under any sequence number. PER finds its own end. */
export function knownDigest(bytes: Uint8Array): (typeof digests)[number] | undefined {
  if (bytes[0] !== REQUEST_FIRST_BYTE) return undefined;
  const from = SEQUENCE_NUMBER_AT + 1;
  return digests.find(({ pdu }) => pdu.length <= bytes.length && pdu[1] === bytes[1] && pdu.compare(bytes, from, pdu.length, from) === 0);
}

export const isEmptySet = ({ entries, descriptors }: PeerCapabilities): boolean => entries.size + descriptors.size === 0;

/** Null: too large. */
export function updated(old: PeerCapabilities | null, change: PeerCapabilities): PeerCapabilities | null {
  if (old === null || old === change || isEmptySet(change)) return change;
  return summarize({
    entries: new Map([...old.entries, ...change.entries]),
    descriptors: new Map([...old.descriptors, ...change.descriptors]),
    hasNonInterleaved: change.hasNonInterleaved ?? old.hasNonInterleaved,
  });
}
