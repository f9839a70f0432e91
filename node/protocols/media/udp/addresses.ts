// Interns each host and port as one object and one small index. Looking up an address as the kernel writes it (four
// words and a port) allocates nothing. Zone IDs are rejected, because a scenario cannot know a machine's interface
// numbers. A long run keeps seeing new ports, so beyond the first addresses an entry lives only while its object is
// referenced.

import { isIP } from 'node:net';
import { createGcTrigger } from '../../../base/gc-trigger.ts';
import { copyInto } from '../tables.ts';
import { formatIpv4, formatIpv6, parseIpv4, parseIpv6 } from './ip-text.ts';
import type { NetAddress } from './udp.ts';

/** Maximum number of live addresses, so that a flood of spoofed senders cannot exhaust memory. */
const ADDRESSES_MAX = 262_144;
/** This many addresses are permanent, which spares most runs the cost of weak references. */
const PERMANENT_MAX = 65_536;
/** Below this many free entries, garbage collection is triggered explicitly, because the collector reacts only to memory pressure. */
const RESERVE = 32_768;
const WORDS = 5;

export type AddressTable = ReturnType<typeof createAddressTable>;
/** Returns the index of an address given as big-endian words (IPv4 in `word0`, the others 0), or -1 if it is unknown. */
type Lookup = (family: 4 | 6, port: number, word0: number, word1: number, word2: number, word3: number) => number;
/** IPv4 uses only the first. */
type AddressWords = readonly [number, number, number, number];

export function createAddressTable({ addressesMax = ADDRESSES_MAX, lastingMax: permanentMax = PERMANENT_MAX } = {}) {
  let slots = new Int32Array(512).fill(-1);
  let entries = new Int32Array(256 * WORDS);
  const indexes = createIndexes(addressesMax);
  const permanent: NetAddress[] = [];
  const transient = new Map<number, WeakRef<NetAddress>>();
  const finalizer = new FinalizationRegistry(free);

  function slotOf(key: number, word0: number, word1: number, word2: number, word3: number): number {
    const mask = slots.length - 1;
    let slot = hashOf(key, word0, word1, word2, word3) & mask;
    for (;;) {
      const index = slots[slot] as number;
      if (index < 0) return slot;
      const at = index * WORDS;
      if (
        entries[at] === key &&
        entries[at + 1] === word0 &&
        entries[at + 2] === word1 &&
        entries[at + 3] === word2 &&
        entries[at + 4] === word3
      )
        return slot;
      slot = (slot + 1) & mask;
    }
  }

  const slotOfEntry = (index: number): number => slotOf(entries[index * WORDS] as number, ...words(index));

  function free(index: number): void {
    // The address may have been requested again since its object was collected.
    if (transient.get(index)?.deref() !== undefined) return;
    transient.delete(index);
    const hole = slotOfEntry(index);
    if (slots[hole] !== index) return;
    slots[hole] = -1;
    indexes.free(index);
    // A lookup stops at an empty slot, so the entries after it are reinserted.
    const mask = slots.length - 1;
    for (let slot = (hole + 1) & mask; slots[slot] !== -1; slot = (slot + 1) & mask) {
      const moved = slots[slot] as number;
      slots[slot] = -1;
      slots[slotOfEntry(moved)] = moved;
    }
  }

  function grow(): void {
    entries = copyInto(entries, new Int32Array(entries.length * 2));
    const oldSlots = slots;
    slots = new Int32Array(slots.length * 2).fill(-1);
    for (const index of oldSlots) if (index >= 0) slots[slotOfEntry(index)] = index;
  }

  const find: Lookup = (family, port, word0, word1, word2, word3) =>
    slots[slotOf(keyOf(family, port), word0 | 0, word1 | 0, word2 | 0, word3 | 0)] as number;

  /** Like `find`, but adds a missing address. Returns -1 if the table is full. */
  const add: Lookup = (family, port, word0, word1, word2, word3) => {
    const key = keyOf(family, port);
    const slot = slotOf(key, word0 | 0, word1 | 0, word2 | 0, word3 | 0);
    const existing = slots[slot] as number;
    if (existing >= 0) return existing;
    const index = indexes.take();
    if (index < 0) return -1;
    entries.set([key, word0, word1, word2, word3], index * WORDS);
    slots[slot] = index;
    createObject(index);
    if ((index + 1) * WORDS >= entries.length) grow();
    return index;
  };

  const words = (index: number): AddressWords => {
    const at = index * WORDS + 1;
    return [entries[at], entries[at + 1], entries[at + 2], entries[at + 3]] as AddressWords;
  };

  const at = (index: number): NetAddress => permanent[index] ?? transient.get(index)?.deref() ?? createObject(index);

  function createObject(index: number): NetAddress {
    const address = addressOf(index, entries[index * WORDS] as number, words(index));
    if (index < permanentMax) permanent[index] = address;
    else {
      transient.set(index, new WeakRef(address));
      finalizer.register(address, index);
    }
    return address;
  }

  return {
    find,
    add,
    at,
    words,
    /** Registers a listener for when an index is reassigned, so that caches keyed by index can be invalidated. */
    onReuse: indexes.onReuse,
    /** Like `intern`, but returns -1 for an unknown or invalid address. */
    lookUp: (host: string, port: number): number => (isIP(host) === 0 ? -1 : resolveText(find, host, port)),
    /** Throws a TypeError for an invalid IP literal or port, and a RangeError if the table is full. */
    intern(host: string, port: number): NetAddress {
      if (isIP(host) === 0 || host.includes('%')) throw new TypeError(`not an IP literal: ${host}`);
      if (!Number.isInteger(port) || port < 0 || port > 65_535) throw new TypeError(`invalid port: ${port}`);
      const index = resolveText(add, host, port);
      if (index < 0) throw new RangeError(`more than ${addressesMax} addresses`);
      return at(index);
    },
  };
}

const keyOf = (family: 4 | 6, port: number): number => (family << 16) | port;

const resolveText = (lookup: Lookup, host: string, port: number): number =>
  isIP(host) === 4 ? lookup(4, port, parseIpv4(host), 0, 0, 0) : lookup(6, port, ...parseIpv6(host));

function addressOf(index: number, key: number, words: AddressWords): NetAddress {
  const family = key >> 16 === 6 ? 6 : 4;
  return { host: family === 4 ? formatIpv4(words[0]) : formatIpv6([...words]), port: key & 0xffff, family, index };
}

/** Allocates unused indexes first and then those freed longest ago, because a delayed packet may still refer to a recent one. */
function createIndexes(countMax: number) {
  let count = 0;
  /** A queue made of two stacks. */
  const freed: number[] = [];
  let reusable: number[] = [];
  const listeners: ((index: number) => void)[] = [];
  const gcTrigger = createGcTrigger('major', RESERVE / 2);
  return {
    onReuse: (listener: (index: number) => void): void => void listeners.push(listener),
    free: (index: number): void => void freed.push(index),
    /** Returns -1 if no index is free. */
    take(): number {
      if (countMax - count + freed.length + reusable.length < RESERVE) gcTrigger.addGarbage(1);
      if (count < countMax) return count++;
      if (reusable.length === 0) reusable = freed.splice(0).reverse();
      const index = reusable.pop() ?? -1;
      if (index >= 0) for (const listener of listeners) listener(index);
      return index;
    },
  };
}

/** Neighboring ports and addresses differ by one, so multiplications spread the difference over all bits. */
function hashOf(key: number, word0: number, word1: number, word2: number, word3: number): number {
  const mixed = Math.imul(key ^ word0, 0x9e3779b1) ^ Math.imul(word1 ^ word2, 0x85ebca6b) ^ Math.imul(word3, 0xc2b2ae35);
  const spread = Math.imul(mixed ^ (mixed >>> 15), 0x2c1b3c6d);
  return spread ^ (spread >>> 13);
}
