// What releases wrote and took, opened by today's program: run folders and artifact stores give the same report to the
// letter, a run's scenario the same plan, tickets and launch records are read, scenarios are valid, and every verb and
// flag is still there. The folder of each release holds samples made by that release; a summary line that changes
// because an earlier one was wrong is mended in the sample's report, with the reason in the commit.

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createLaunchJournal } from '../../bootstrap/launch-journal.ts';
import { decodeTicket } from '../../bootstrap/ticket.ts';
import { makePlan } from '../../node/plan/plan.ts';
import { loadEndpointTypes } from '../../node/runtime/registry.ts';
import { NO_FILES } from '../../scenarios/endpoint-kind.ts';
import { parseScenario } from '../../scenarios/parse.ts';
import { renderProblems } from '../../scenarios/problems.ts';
import { builtProgram } from '../support/shared-build.ts';

const folder = resolve(import.meta.dirname, 'released');
const entry = await builtProgram();
/** Prints the whole summary and discards the HTML page, so that the fixtures stay as they are. */
const FULL_TEXT = ['--summary-mode', 'full', '--out', 'html=/dev/null'];

/** Answers what a user would see, and fails with it when the program does. */
function quilt(cwd: string, ...args: string[]): string {
  const { status, stdout, stderr } = spawnSync(process.execPath, [entry, ...args], { cwd, encoding: 'utf8' });
  expect(status, stderr).toBe(0);
  return stdout;
}

const endpointTypes = [...(await loadEndpointTypes()).values()];
/** A machine on which every program is installed. */
const files = { ...NO_FILES, commandExists: () => true };

function planHash(text: string, name: string): string {
  const parsed = parseScenario(text, name, { endpointTypes, files });
  if (!parsed.ok) throw new Error(renderProblems(parsed.problems));
  return makePlan(parsed.value).hash;
}

const flagsIn = (help: string): string[] => [...new Set(help.match(/(?<![\w-])--[a-z][a-z-]+/g))];

describe.each(readdirSync(folder))('release %s', (release) => {
  const path = (...names: string[]): string => join(folder, release, ...names);
  const read = (...names: string[]): string => readFileSync(path(...names), 'utf8');

  it('left a run folder whose report is the same', () => {
    expect(quilt(path(), 'report', 'run', ...FULL_TEXT)).toBe(read('report.txt'));
    expect(JSON.parse(quilt(path(), 'report', 'run', '--json'))).toMatchObject(JSON.parse(read('run', 'summary.json')));
  });

  it('left an artifact store whose report is the same', () => {
    const report = quilt(path(), 'report', 'dir:evidence', ...FULL_TEXT);
    expect(report.replaceAll(path('evidence'), 'evidence')).toBe(read('report-evidence.txt'));
  });

  it('left a scenario that is expanded to the same plan, by which nodes know each other as equal', () => {
    const { variables } = JSON.parse(read('run', 'started.json')) as { variables: Record<string, string> };
    const values = Object.entries(variables).flatMap(([name, value]) => ['-e', `${name}=${value}`]);
    const { hash } = JSON.parse(read('run', 'plan.json')) as { hash: string };
    expect(JSON.parse(quilt(path('run'), 'plan', 'scenario.yaml', '--json', ...values))).toMatchObject({ plan: { hash } });
  });

  it('left tickets and launch records that are read', () => {
    const ticket = decodeTicket(read('ticket.txt'), 0);
    expect(ticket).toMatchObject({ ok: true, value: { swarmId: 's1', expectNodes: 3, witnesses: 1 } });
    const { records, problems } = createLaunchJournal(path('launches')).read();
    expect([records.length, problems]).toEqual([1, []]);
  });

  it('took scenarios that are still valid, and gave them the plans that they still have', () => {
    const names = readdirSync(path('scenarios'));
    expect(Object.fromEntries(names.map((name) => [name, planHash(read('scenarios', name), name)]))).toEqual(
      JSON.parse(read('plans.json')),
    );
  });

  it.each(readdirSync(path('help')).map((name) => name.replace('.txt', '')))('had a verb %s whose flags are still there', (verb) => {
    expect(flagsIn(quilt(path(), verb, '--help'))).toEqual(expect.arrayContaining(flagsIn(read('help', `${verb}.txt`))));
  });
});
