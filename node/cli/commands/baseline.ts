// `quilt-swarm baseline save|list|remove`: manages named runs for the `--baseline` option of other commands. Saving an
// incomplete run, or replacing the baseline of another scenario, requires --force.

import { Argument, Command } from 'commander';
import { out } from '../../adapters/terminal.ts';
import { finishWithProblems } from '../../app/finish.ts';
import {
  type BaselineStore,
  type BaselineStoreFlags,
  baselineName,
  baselinesOption,
  noSuchBaseline,
  withBaselineStore,
} from '../../app/history/baseline-store.ts';
import { baselineText, LATEST_RUN, readBaseline, readRun } from '../../app/history/compared-run.ts';
import { s3Options } from '../../app/options/artifact-store.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { type SourceFlags, sourceOptions } from '../../app/options/source-flags.ts';
import { outputPathProblems, runInputsOf } from '../../app/output-paths.ts';
import { secretsOf } from '../../app/report/reproduction.ts';
import { openSources } from '../../app/report/sources.ts';
import { readStartRecord } from '../../app/report/start-record.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { flawOf, INCOMPLETE } from '../../results/judge/compare/evaluate.ts';
import type { ComparedRun } from '../../results/judge/compare/runs.ts';
import { runWithoutSecrets } from '../../results/judge/compare/secrets.ts';
import { seriesLabel } from '../../stats/series.ts';
import { formatBytes, formatElapsed } from '../../stats/units.ts';

interface Flags extends BaselineStoreFlags, SourceFlags {
  readonly force?: boolean;
}

type OutputLines = Result<readonly string[]>;

const ACTIONS = ['save', 'list', 'remove'] as const;

function describeRun({ summary: { run, verdict }, profile }: ComparedRun): string {
  const day = run.startedWallMs === null ? 'never started' : new Date(run.startedWallMs).toISOString().slice(0, 10);
  const parts = [seriesLabel(run.scenario, run.tags), `run ${run.runId}`, day, formatElapsed(run.durationMs), verdict.verdict];
  return [...parts, ...(profile === null ? ['no per-window data'] : [])].join(', ');
}

async function reasonNotToSave(store: BaselineStore, name: string, { label, summary }: ComparedRun): Promise<string | null> {
  const flaw = flawOf(summary) ?? (summary.run.end === 'completed' ? null : `${INCOMPLETE}: it ended early (${summary.run.end})`);
  if (flaw !== null) return `${label} ${flaw}`;
  if (!store.names.includes(name)) return null;
  const existing = await readBaseline(store, name);
  if (!existing.ok) return `the existing ${name} in ${store.location} cannot be read as a baseline`;
  const { scenario } = existing.value.summary.run;
  return scenario === summary.run.scenario
    ? null
    : `baseline ${name} belongs to another scenario: ${scenario}, not ${summary.run.scenario}`;
}

async function save(store: BaselineStore, name: string, runLocation: string, flags: Flags): Promise<OutputLines> {
  const sources = await openSources(flags);
  const read = sources.ok ? await readRun(runLocation, flags, sources.value) : sources;
  if (!read.ok) return read;
  const path = store.pathOf?.(name);
  const problems = path === undefined ? [] : outputPathProblems([{ label: `baseline ${name}`, path }], runInputsOf(runLocation));
  if (problems.length > 0) return fail(...problems);
  if (read.value.summary.verdict.isPartial === true)
    return fail({
      code: 'QUILT_BASELINE',
      message: `the report of ${runLocation} is partial`,
      hint: 'quilt-swarm report fetches the full report, or says where it is',
    });
  const message = flags.force ? null : await reasonNotToSave(store, name, read.value);
  if (message !== null) return fail({ code: 'QUILT_BASELINE', message, hint: 'use --force to save it anyway' });
  const text = baselineText(runWithoutSecrets(read.value, secretsOf(runLocation)));
  const written = await store.write(name, text);
  const action = store.names.includes(name) ? 'replaced' : 'saved';
  return written.ok ? ok([`${action} ${name} in ${store.location} (${formatBytes(text.length)}): ${describeRun(read.value)}`]) : written;
}

async function list(store: BaselineStore): Promise<OutputLines> {
  const width = Math.max(0, ...store.names.map(({ length }) => length));
  const lines: string[] = [];
  for (const name of store.names) {
    const read = await readBaseline(store, name);
    lines.push(`${name.padEnd(width)}  ${read.ok ? describeRun(read.value) : read.problems[0]?.message}`);
  }
  return ok(lines.length > 0 ? lines : [`no baselines in ${store.location}`]);
}

async function remove(store: BaselineStore, name: string, { force }: Flags): Promise<OutputLines> {
  if (!store.names.includes(name)) return noSuchBaseline(store, name);
  // Check that the file is a baseline, because the folder may hold other JSON files.
  const read = await readBaseline(store, name);
  if (!read.ok && !force) return fail(...read.problems.map((problem) => ({ ...problem, hint: 'use --force to remove it anyway' })));
  const removed = await store.remove(name);
  return removed.ok ? ok([`removed ${name} from ${store.location}`]) : removed;
}

async function baseline(action: (typeof ACTIONS)[number], name: string | undefined, runLocation: string, flags: Flags): Promise<void> {
  const output = await withBaselineStore(flags, readStartRecord(runLocation)?.scenario, async (store): Promise<OutputLines> => {
    if (action === 'list') return list(store);
    if (name === undefined)
      return fail({ code: 'QUILT_BASELINE', message: `${action} needs a name`, hint: `quilt-swarm baseline ${action} main` });
    return action === 'save' ? save(store, name, runLocation, flags) : remove(store, name, flags);
  });
  if (!output.ok) return finishWithProblems(output.problems);
  for (const line of output.value) out(sanitizeLine(line));
}

export function command(): Command {
  const cli = new Command('baseline')
    .description('manage named baselines for the --baseline option of compare, run, seed and launch')
    .addArgument(new Argument('<action>', 'action to perform').choices(ACTIONS))
    .argument('[name]', 'name of the baseline, e.g. main', baselineName)
    .addArgument(new PathArgument('[run]', 'run to save: a run folder, STORE#RUN or summary.json').default(LATEST_RUN))
    .option(
      '--force',
      'save even if the run was tainted or ended early, or the name belongs to another scenario; remove even an unreadable baseline',
    )
    .action(baseline);
  for (const option of [baselinesOption(), ...s3Options(), ...sourceOptions()]) cli.addOption(option);
  return cli;
}
