// Runs `run --once` on a scenario, with the built program or in the test's process, and parses its JSON events.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PrintedEvent } from '../../../node/app/once/events.ts';
import type { EndedCommand, SwarmHarness } from '../swarm/swarm-harness.ts';

/** Over an hour of load, which --once must not wait for. */
const LOAD = { endpoints: 100, shape: [{ ramp: '100%', over: '10m' }, { hold: '1h' }] };

export const groupOf = (type: string, behavior: object, overrides: object = {}): object => ({ type, load: LOAD, behavior, ...overrides });

let count = 0;

export function writeScenario(harness: SwarmHarness, scenario: object): string {
  const path = join(harness.folder, `once-${count++}.yaml`);
  writeFileSync(path, JSON.stringify({ name: 'once', ...scenario }));
  return path;
}

function parseEvents(result: EndedCommand) {
  if (result.out() === '') throw new Error(`exit code ${result.code}: ${result.err()}`);
  const lines = result.out().trimEnd().split('\n');
  const events = lines.map((line) => JSON.parse(line) as PrintedEvent);
  const ofKind = <Kind extends PrintedEvent['kind']>(kind: Kind, group?: string) =>
    events.filter((event): event is Extract<PrintedEvent, { kind: Kind }> => event.kind === kind && (group ?? event.group) === event.group);
  return {
    code: result.code,
    text: result.out(),
    events,
    ofKind,
    /** The start lines of a group's messages, such as `> GET http://...`. */
    exchange: (group: string) => ofKind('message', group).map(({ direction, summary }) => `${direction === 'sent' ? '>' : '<'} ${summary}`),
    /** Maps each group to the reason for its failure, or to its outcome. */
    results: Object.fromEntries(ofKind('result').map(({ group, outcome, reason }) => [group, reason ?? outcome])),
  };
}

export async function runOnce(harness: SwarmHarness, scenario: object, ...flags: string[]) {
  return parseEvents(await harness.run('run', writeScenario(harness, scenario), '--once', '--json', ...flags));
}

/** Calls must not overlap. The scenario must have no script or plug-in, whose watchdog would stay in the test's process. */
export async function runOnceInProcess(harness: SwarmHarness, scenario: object, ...flags: string[]) {
  const path = writeScenario(harness, scenario);
  return parseEvents(await harness.runInProcess('run', path, '--once', '--json', ...flags));
}
