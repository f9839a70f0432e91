// Quotes the most frequent line of a log in the findings that name its rate. The lines arrive after the summary is complete.

import type { Finding, ServerChange } from '../schemas/incidents.ts';
import type { Summary } from '../schemas/summary-types.ts';
import { hostFolderOf } from '../storage/logs/log-format.ts';
import { resourceOf } from './findings.ts';
import { isLog, SERVER_LEAD_MS } from './server-changes.ts';
import { logLineText, serverChangeText } from './texts.ts';

/** A log whose lines are wanted, and the period of the incident. */
export interface LogQuestion {
  readonly host: string;
  readonly log: string;
  readonly atMs: number;
  readonly fromUnixMs: number;
  readonly toUnixMs: number;
}

/** Returns the first host of each log that a finding names. */
function namedLogsOf({ incident: index, resources, hosts }: Finding, { incidents = [] }: Summary) {
  const incident = incidents[index ?? -1];
  if (incident === undefined) return [];
  const named = incident.servers.filter((change) => isLog(change) && resources.includes(resourceOf(change)) && hosts.includes(change.host));
  return [...Map.groupBy(named, resourceOf).values()].map(([change]) => ({ incident, change: change as ServerChange }));
}

export function logQuestionsOf(summary: Summary): LogQuestion[] {
  const { startedWallMs, durationMs } = summary.run;
  if (startedWallMs === null) return [];
  const named = (summary.findings ?? []).flatMap((finding) => namedLogsOf(finding, summary));
  return named.map(({ incident: { atMs, untilMs }, change }) => {
    const period = {
      fromUnixMs: startedWallMs + atMs - SERVER_LEAD_MS,
      toUnixMs: startedWallMs + (untilMs ?? durationMs) + SERVER_LEAD_MS,
    };
    return { host: hostFolderOf(change.host), log: change.service, atMs, ...period };
  });
}

export function withLogLines(summary: Summary): Summary {
  const { findings, serverLogs = [] } = summary;
  const quote = (finding: Finding): Finding => {
    let { text } = finding;
    for (const { incident, change } of namedLogsOf(finding, summary)) {
      const stored = serverLogs.find(({ host, log }) => host === hostFolderOf(change.host) && log === change.service);
      const line = stored?.frequentLines?.find(({ atMs }) => atMs === incident.atMs);
      if (line !== undefined) text = text.replace(serverChangeText([change]), () => logLineText(change, line));
    }
    return { ...finding, text };
  };
  return findings === undefined ? summary : { ...summary, findings: findings.map(quote) };
}
