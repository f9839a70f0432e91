// Carries faults from their watchdogs to a proxy. A fault is in effect while its file exists in a folder of the journal,
// so that whatever heals other faults also heals these, even while the proxy's process is suspended. The proxy writes
// the number of hits to a second file, which the watchdog reads.

import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync, rmSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, tryOr } from '../../../base/errors.ts';
import { addressText } from '../../../base/host-port.ts';
import { hasProcfs } from '../../../base/programs/process-status.ts';
import type { HostChange } from '../../fault.ts';
import type { HostClock } from '../host-runtime.ts';
import { type ProxyDefinition, proxyText } from './definition.ts';
import type { ProxyEffects, ProxyFault } from './effects.ts';

interface FaultFile extends Omit<ProxyFault, 'onHit'> {
  readonly proxy: string;
}

export interface FaultReceiver {
  readonly definition: ProxyDefinition;
  /** Returns a function that removes the fault. */
  add(fault: ProxyFault): () => void;
}

const FOLDER = 'proxies';
const HITS_SUFFIX = '.hits';
/** The count that a fault reports can lack the hits of this last interval. The first hit is written at once. */
const HITS_INTERVAL_MS = 50;

/** Scouts can share a journal, but only one of them can listen on an address of a network namespace. */
const keyOf = ({ listen }: ProxyDefinition): string => `${hasProcfs() ? readlinkSync('/proc/self/ns/net') : ''} ${addressText(listen)}`;

export function proxyChange(
  name: string,
  definition: ProxyDefinition,
  effects: ProxyEffects,
  { journalFolder, tag, seed }: { readonly journalFolder: string; readonly tag: string; readonly seed: number },
): HostChange {
  const path = join(journalFolder, FOLDER, tag);
  const content: FaultFile = { proxy: keyOf(definition), effects, seed };
  return {
    what: `the proxy ${proxyText(name, definition)}`,
    make: [{ create: path, text: JSON.stringify(content) }],
    undo: [{ remove: path }],
    isGone: { noFile: path },
    isRemoved: { noFile: path },
    hits: { file: path + HITS_SUFFIX, pattern: '^(\\d+)$' },
    outlivesBoot: true,
  };
}

/** Returns null for a file that is still being written, or that has just been removed. */
const readFaultFile = (path: string): FaultFile | null => tryOr(null, () => JSON.parse(readFileSync(path, 'utf8')));

/** Applies the fault files to the proxies until the returned function is called. Throws if the folder cannot be watched. */
export function watchFaultFiles(
  journalFolder: string,
  proxies: readonly FaultReceiver[],
  clock: HostClock,
  report: (message: string) => void,
): () => void {
  const folder = join(journalFolder, FOLDER);
  const removers = new Map<string, () => void>();
  const guarded = (work: () => void) => (): void => {
    try {
      work();
    } catch (error) {
      report(`the proxies cannot use ${folder}: ${messageOf(error)}`);
    }
  };

  function start(name: string): void {
    const file = readFaultFile(join(folder, name));
    const proxy = proxies.find(({ definition }) => keyOf(definition) === file?.proxy);
    if (file === null || proxy === undefined) return;
    let hits = 0;
    let cancelWrite: (() => void) | null = null;
    const write = guarded(() => {
      cancelWrite = null;
      // The count only grows, so it is overwritten in place, and a reader never sees it truncated.
      writeFileSync(join(folder, name + HITS_SUFFIX), String(hits), { flag: hits === 1 ? 'w' : 'r+' });
    });
    const onHit = (): void => {
      if (++hits === 1) write();
      else cancelWrite ??= clock.at(clock.nowMs() + HITS_INTERVAL_MS, write);
    };
    const remove = proxy.add({ ...file, onHit });
    removers.set(name, () => {
      remove();
      cancelWrite?.();
      removers.delete(name);
    });
  }

  const synchronize = guarded(() => {
    // This needs no file descriptor, so it also heals a fault whose hanging connections have used them all.
    for (const [name, remove] of removers) if (!existsSync(join(folder, name))) remove();
    const names = readdirSync(folder);
    for (const name of names.filter((each) => !removers.has(each))) {
      if (!name.endsWith(HITS_SUFFIX)) start(name);
      else if (!names.includes(name.slice(0, -HITS_SUFFIX.length))) rmSync(join(folder, name), { force: true });
    }
  });

  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const watcher = watch(folder, (_, name) => name?.endsWith(HITS_SUFFIX) || synchronize()).on('error', synchronize);
  synchronize();
  return () => {
    watcher.close();
    for (const remove of removers.values()) remove();
  };
}
