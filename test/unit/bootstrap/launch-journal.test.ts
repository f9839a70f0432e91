// Tests launch records on disk: another process can read them, a corrupt file is reported without hiding the others,
// and a run ID cannot escape the folder.

import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createLaunchJournal } from '../../../bootstrap/launch-journal.ts';
import { combineJournals, LAUNCHES_FOLDER, NotRecorded } from '../../../bootstrap/launch-journals.ts';
import { currentLauncher } from '../../../bootstrap/launcher.ts';

const record = (runId: string) => ({ runId, expiresWallMs: 5, places: [{ cloud: 'aws', region: 'us-east-1' }] });
let parent: string;
let folder: string;
beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), 'quilt-journal-'));
  folder = join(parent, 'launches');
});
afterEach(() => rmSync(parent, { recursive: true, force: true }));

describe('the launch journal', () => {
  it('is empty before the first launch', () => {
    expect(createLaunchJournal(folder).read()).toEqual({ records: [], problems: [] });
  });

  it('is readable by another process, private to its owner, and can delete records', () => {
    const journal = createLaunchJournal(folder);
    const machines = [{ cloud: 'aws', region: 'us-east-1', id: 'i-1' }];
    const launched = {
      ...record('rb'),
      places: [{ cloud: 'aws', region: 'us-east-1', account: '111' }],
      launched: { wallMs: 3, machines },
    };
    journal.write(record('rb'));
    journal.write(launched);
    journal.write(record('ra'));
    expect(createLaunchJournal(folder).read().records).toEqual([record('ra'), launched]);
    expect(statSync(join(folder, 'ra.json')).mode & 0o077).toBe(0);
    journal.remove('ra');
    journal.remove('ra');
    expect(readdirSync(folder)).toEqual(['rb.json']);
  });

  it('reports an unreadable file and still returns the others', () => {
    const journal = createLaunchJournal(folder);
    journal.write(record('ra'));
    writeFileSync(join(folder, 'half.json'), '{"runId": "r');
    writeFileSync(join(folder, 'other.json'), '{"runId": "../up", "expiresWallMs": 1, "places": []}');
    const { records, problems } = journal.read();
    expect(records).toEqual([record('ra')]);
    expect(problems.map(({ code }) => code)).toEqual(['QUILT_LAUNCH_RECORD', 'QUILT_LAUNCH_RECORD']);
  });

  it('rejects a run ID that is a path', () => {
    expect(() => createLaunchJournal(folder).write(record('../up'))).toThrow('is not a valid run ID');
    expect(readdirSync(parent)).toEqual([]);
  });
});

describe('the user and project journals', () => {
  const warnings: string[] = [];
  const warn = ({ message }: { readonly message: string }): void => void warnings.push(message);
  beforeEach(() => void warnings.splice(0));

  it('both record a launch, and both drop it when it is ended from another folder', () => {
    const project = join(parent, 'project');
    const launched = { ...record('ra'), launcher: { ...currentLauncher(), folder: project } };
    combineJournals([folder, join(project, LAUNCHES_FOLDER)], warn).write(launched);
    expect(readdirSync(join(project, LAUNCHES_FOLDER))).toEqual(['ra.json']);
    const elsewhere = combineJournals([folder, join(parent, 'elsewhere')], warn);
    expect(elsewhere.read()).toEqual({ records: [launched], problems: [] });
    elsewhere.remove('ra');
    expect([...readdirSync(folder), ...readdirSync(join(project, LAUNCHES_FOLDER)), ...warnings]).toEqual([]);
  });

  it('tolerate one unwritable folder, and reject the launch if none is writable', () => {
    writeFileSync(join(parent, 'file'), '');
    const unwritable = join(parent, 'file', 'launches');
    combineJournals([unwritable, folder], warn).write(record('ra'));
    expect(warnings).toEqual([expect.stringContaining(`the launch of run ra is not recorded in ${unwritable}`)]);
    expect(createLaunchJournal(folder).read().records).toEqual([record('ra')]);
    // launch.ts would print a stack trace for any other error type.
    expect(() => combineJournals([unwritable], warn).write(record('ra'))).toThrow(NotRecorded);
    expect(() => combineJournals([unwritable], warn).write(record('ra'))).toThrow(/^nothing was launched, .*ENOTDIR.*file/);
  });

  it('report an unreadable folder and ignore malformed optional fields', () => {
    mkdirSync(folder);
    writeFileSync(join(parent, 'file'), '');
    writeFileSync(
      join(folder, 'ra.json'),
      JSON.stringify({ ...record('ra'), launcher: { process: 7 }, whereabouts: { A: 1 }, launched: { machines: [7] } }),
    );
    const { records, problems } = combineJournals([folder, join(parent, 'file')], warn).read();
    expect([records, problems.map(({ code }) => code)]).toEqual([[record('ra')], ['QUILT_LAUNCH_RECORD']]);
  });
});
