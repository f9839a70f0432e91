// Grows the process's table of file descriptors before the load starts. Linux doubles that table when it is full, and in a
// process with threads each doubling blocks the caller for an RCU grace period of 10 ms or more. A worker that opens 2,000
// connections at T0 would be blocked four times. The table never shrinks, so opening files and closing them again is enough.

import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

/** Opening this many takes about 0.1 s. A larger load needs seconds to connect, and a few more doublings do not matter. */
const DESCRIPTORS_MAX = 16_384;
/** Allowance for the worker's own files. */
const OWN_DESCRIPTORS = 64;

export function growDescriptorTable(connections: number): void {
  if (process.platform !== 'linux') return;
  const opened: number[] = [];
  try {
    while (opened.length < Math.min(connections + OWN_DESCRIPTORS, DESCRIPTORS_MAX)) opened.push(openSync(devNull, 'r'));
  } catch {
    // The limit of open files is reached, so the table is as large as it can get.
  }
  for (const descriptor of opened) closeSync(descriptor);
}
