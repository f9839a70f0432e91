// peers: compares the work that quilt-swarm does on a core with that of the best known program for it. The programs alternate. A
// cell has the median and the range of the rounds, and each ratio is formed within a round. Traffic stays on loopback.
//
// In the **journey**, 1,000 users log in to nginx over TLS 1.3, keep a cookie and a token, and check a field of a compressed JSON
// response of 17 kB. Each response is one of 256 different ones, and a think time of 1 s follows each request. The load lasts one
// minute, including a ramp of 5 s. quilt-swarm and k6 run unpinned with their default settings, but without verifying the
// certificate. Both scripts select the checked field by its path. The CPU time covers every process from start to exit.
//
// The **users that one core sustains** are found by bisection in steps of 500, with the whole program pinned to that core. Each run
// has a ramp of 20 s and a hold of 15 s. It must pass without a tainted second, and send 97 % of the planned requests.
//
// In all other rows, the generator is pinned to one core and its server to the others. A round measures four seconds after a
// warm-up. "I/O only" is the ratio of a program that moves the same traffic through quilt-swarm's network layer without protocol
// state or statistics, so faster protocol code cannot exceed it.
//
// The **other HTTP rows** are tight loops on a tiny response, with 50 connections to nginx. k6 discards the bodies. Over TLS 1.3,
// quilt-swarm and k6 verify a P-256 certificate, which wrk and h2load cannot, and no session is resumed. Like a browser,
// quilt-swarm also computes a post-quantum key share, which this server does not use.
//
// For **HLS**, 1,000 viewers in a worker play a live stream with two-second segments from nginx, without TLS. undici makes the same
// requests without a player. For **WebRTC**, 200 participants in a worker exchange 70 packets per second in each direction with the
// Janus EchoTest, with statistics, SRTCP and feedback. node-datachannel sends no RTCP reports. In both rows, every program warms up
// for 20 s, so the results leave out work that a worker does only once, such as compiling. The WebRTC row also leaves out ffmpeg,
// which checks a sample of the pictures with at most 5 % of a core.
//
// For **SIP with audio**, 1,000 calls in a worker exchange 50 packets per second in each direction with one port of an echo
// program. The shared port allows UDP segmentation offload, which a server with a port for each call prevents. SIPp never reads the
// returned audio. The worker wakes every 2 ms at any load, and dividing by its CPU use multiplies that fixed cost, so a second row
// has 2,500 calls, which is nearer to a full core, and a warm-up of 20 s. **Without media**, the SIP stack alone makes 2,000 calls per
// second after a warm-up of 12 s, whereas SIPp's time includes its startup.

// `--rows NAME,NAME` selects comparisons, `--rounds N` sets their rounds, and `--install` installs missing peers. With `--rows`,
// `--save` adds to the stored table, which must be from the same product source and machine. The result is the number of rows that
// reach their goal.

import { out } from '../../../node/adapters/terminal.ts';
import { installPackages } from '../../../node/app/doctor/install.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { type BenchOptions, type BenchResult, describeHardware } from '../../bench-helpers.ts';
import { describeCores } from '../media/harness/harness.ts';
import { selectRows } from '../shared/select-rows.ts';
import { currentCommit, isSameProduct, readResult, resultPathOf, type StoredResult, saveResult } from '../stored-results.ts';
import { COMPARISONS, PACKAGES } from './peers/comparisons.ts';
import { isMissed, mergeRows, type Row, resultRowOf, tableOf } from './peers/table.ts';

export const about = 'density against k6, wrk, h2load, undici, node-datachannel and SIPp, in one table';
export const minutesMax = 90;
export const savesItself = true;

/** Returns the table to which measured rows are added. It has one commit, so it must not mix products or machines. */
function openTable(isPartial: boolean): StoredResult {
  const empty = { flags: '', machine: describeHardware(), commit: currentCommit(), rows: [] };
  const stored = isPartial ? readResult('peers') : undefined;
  if (stored === undefined) return empty;
  if (stored.machine === empty.machine && isSameProduct(stored.commit)) {
    return { ...stored, commit: empty.commit.endsWith('-dirty') ? empty.commit : stored.commit };
  }
  throw new Error(`the stored rows are from another product source or machine; delete ${resultPathOf('peers')} to start a new table`);
}

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const { quick, rounds = quick ? 1 : 5, rows: selection = quick ? 'sip-calls' : undefined, install, save } = options;
  if (save && quick) throw new Error('leave out --quick with --save');
  const selected = selectRows(COMPARISONS, selection).map(([name, comparison]) => ({ name, ...comparison }));
  let table = save ? openTable(selection !== undefined) : undefined;
  const missing = () => [...new Set(selected.flatMap(({ needs }) => needs))].filter((program) => findExecutable(program) === undefined);
  if (install === true)
    installPackages(
      missing().map((program) => PACKAGES[program]),
      false,
    );
  if (missing().length > 0) throw new Error(`not found: ${missing().join(', ')}; --install gets them from Debian and conda-forge`);
  out(describeCores());
  const rows: Row[] = [];
  const failures: string[] = [];
  for (const { name, measure } of selected) {
    out(name);
    // One failure must not discard the other rows.
    const measured = await measure(rounds).catch((error: Error) => {
      failures.push(`${name}: ${error.message}`);
      return [];
    });
    rows.push(...measured);
    if (table === undefined || measured.length === 0) continue;
    const results = measured.map((row) => ({ part: name, rounds, ...resultRowOf(row) }));
    table = { ...table, rows: mergeRows(table.rows, results, Object.keys(COMPARISONS)) };
    saveResult('peers', table);
  }
  out(`\n${tableOf(rows)}\n`);
  if (failures.length > 0) throw new Error(failures.join('\n'));
  const goals = rows.filter(({ goal }) => goal !== null).length;
  return { figure: goals - rows.filter(isMissed).length, unit: 'goals reached', baseline: null, reach: goals, better: 'higher' };
}
