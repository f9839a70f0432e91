// Chooses the findings with which a summary leads. Incidents come first, by the number of requests that they affected, and then
// what was wrong all along. Each finding joins what the users saw with the server metrics that fit it best.

import { sum } from '../../stats/numbers.ts';
import { formatCount } from '../../stats/units.ts';
import type { Aggregate } from '../measure/aggregate.ts';
import type { HostTracks } from '../measure/host-tracks.ts';
import { type AffectedRequest, harmOf } from '../measure/signals/request-signals.ts';
import { loadedPointsOf } from '../measure/signals/signals.ts';
import type { SummaryFacts } from '../measure/summary-facts.ts';
import type { Finding, Incident } from '../schemas/incidents.ts';
import type { BackendSummary, Summary } from '../schemas/summary-types.ts';
import { backendText, periodText, recoveryText, serverChangeText, serverStateText, symptomText } from './format.ts';
import { type IncidentContext, incidentsOf } from './incidents.ts';
import { isOutage, type ServerChange } from './server-changes.ts';
import { type ServerState, serverStatesOf } from './server-states.ts';

const FINDINGS_MAX = 3;
const MANY_REQUESTS = 4;
/** A request is named if it suffered at least this fraction of what the worst one did. The others may only be its victims. */
const NAMED_FRACTION_MIN = 0.25;

interface ServerMetric {
  readonly host: string;
  readonly service: string;
  readonly figure: string;
}

const resourceOf = ({ figure, service }: ServerMetric): string => `${figure.replace(/\/s$/, '')} ${service}`.trim();

/** Returns the first metric with all its hosts, and the next one that concerns another service of those hosts. */
function leadingMetrics<Metric extends ServerMetric>(ranked: readonly Metric[]): Metric[][] {
  const [first = [], ...others] = Map.groupBy(ranked, resourceOf).values();
  const isOnSameHosts = (group: readonly Metric[]): boolean => group.every(({ host }) => first.some((each) => each.host === host));
  const next = others.find((group) => isOnSameHosts(group) && group[0]?.service !== first[0]?.service);
  return [first, next ?? []].filter((group) => group.length > 0);
}

/** A rare request is named too if each of its attempts suffered as much. */
function namedRequests({ requests }: Incident): AffectedRequest[] {
  const harmEachOf = (request: AffectedRequest): number => harmOf(request) / request.count;
  const [worst] = requests;
  if (worst === undefined) return [];
  return requests.filter(
    (request) => harmOf(request) >= NAMED_FRACTION_MIN * harmOf(worst) || harmEachOf(request) >= NAMED_FRACTION_MIN * harmEachOf(worst),
  );
}

const totalHarmOf = ({ requests, errors }: Incident): number =>
  requests.length > 0 ? sum(requests.map(harmOf)) : sum(errors.map(({ count }) => count));

interface Evidence {
  readonly texts: readonly string[];
  readonly requests?: readonly string[];
  readonly backends?: readonly BackendSummary[];
  readonly metrics: readonly ServerMetric[];
}

function findingOf(kind: Finding['kind'], { texts, requests = [], backends = [], metrics }: Evidence): Finding {
  const hosts = [...backends.map(({ backend }) => backend), ...metrics.map(({ host }) => host)].filter((host) => host !== '');
  // The name of a metric keeps its case.
  const text = `${texts.join('; ')}.`.replace(/^(from|backend)/, (word) => word[0]!.toUpperCase() + word.slice(1));
  return { kind, text, requests: [...new Set(requests)], hosts: [...new Set(hosts)], resources: [...new Set(metrics.map(resourceOf))] };
}

/** Backends are compared over the whole run, so they explain only an incident that has most of its failures or slow responses. */
function backendsBehind(incident: Incident, requests: readonly AffectedRequest[], all: readonly BackendSummary[]): BackendSummary[] {
  const ofGroup = all.filter(({ group }) => group === requests[0]?.group);
  const failed = incident.requests.reduce((sum, request) => sum + request.failed, 0);
  const failures = ofGroup.reduce((sum, backend) => sum + backend.failures, 0);
  const failing = failed >= failures / 2 ? ofGroup.filter(({ hasMostFailures }) => hasMostFailures) : [];
  const slow = ofGroup.filter((backend) => requests.some((request) => request.slow && backend.slow?.requests.includes(request.name)));
  return failing.length > 0 ? failing : slow;
}

const peersOf = ([first]: readonly BackendSummary[], all: readonly BackendSummary[]): BackendSummary[] =>
  all.filter(({ group }) => group === first?.group);

/** A backend whose responses were normal does not explain those of its peers, unless its outage left them its load. */
function withoutHealthyPeers({ servers }: Incident, backends: readonly BackendSummary[], all: readonly BackendSummary[]): ServerChange[] {
  const healthyPeers = peersOf(backends, all).filter((peer) => !backends.includes(peer));
  return servers.filter((change) => isOutage(change) || !healthyPeers.some(({ backend }) => backend === change.host));
}

const statesOn = (backends: readonly BackendSummary[], states: readonly ServerState[]): ServerState[][] =>
  leadingMetrics(states.filter(({ host }) => backends.some(({ backend }) => backend === host)));

/** Incidents that agree in this are one finding. */
function signatureOf(incident: Incident): string {
  const { faults, damages, servers } = incident;
  const requests = namedRequests(incident);
  // Among many requests, chance decides which ones are hit.
  const symptoms = requests.map(({ group, name, causes }) => [group, requests.length > MANY_REQUESTS ? '' : name, causes[0]?.cause].join());
  const subject = requests.length > 0 ? [...new Set(symptoms)].sort() : damages[0]?.group;
  return JSON.stringify([faults, subject, servers[0] && resourceOf(servers[0])]);
}

interface RunEvidence {
  readonly backends: readonly BackendSummary[];
  readonly states: readonly ServerState[];
  readonly showsGroups: boolean;
}

function incidentFinding(incident: Incident, times: number, { backends: allBackends, states, showsGroups }: RunEvidence): Finding {
  const requests = namedRequests(incident);
  const backends = backendsBehind(incident, requests, allBackends);
  const changes = leadingMetrics(withoutHealthyPeers(incident, backends, allBackends));
  const lasting = changes.length > 0 ? [] : statesOn(backends, states);
  const texts = [
    `${periodText(incident)}, ${symptomText(incident, requests, showsGroups)}`,
    ...(backends.length === 0 ? [] : [backendText(backends, peersOf(backends, allBackends), showsGroups)]),
    ...changes.map(serverChangeText),
    ...lasting.map(serverStateText),
    ...recoveryText(incident),
    ...(times > 1 ? [`this happened ${formatCount(times)} times`] : []),
  ];
  return findingOf('incident', { texts, requests: requests.map(({ name }) => name), backends, metrics: [...changes, ...lasting].flat() });
}

function backendFindings({ backends: all, states, showsGroups }: RunEvidence): Finding[] {
  const unusual = all.filter(({ hasMostFailures, slow }) => hasMostFailures || slow);
  return [...Map.groupBy(unusual, ({ group, hasMostFailures }) => `${hasMostFailures} ${group}`).values()].map((backends) => {
    const lasting = statesOn(backends, states);
    const texts = [backendText(backends, peersOf(backends, all), showsGroups), ...lasting.map(serverStateText)];
    const { slow, hasMostFailures } = backends[0]!;
    return findingOf('backend', { texts, requests: slow && !hasMostFailures ? [slow.request] : [], backends, metrics: lasting.flat() });
  });
}

/** Growth comes first, and otherwise what concerns the fewest hosts. */
const stateFindings = (states: readonly ServerState[]): Finding[] =>
  [...Map.groupBy(states, (state) => `${state.kind} ${resourceOf(state)}`).values()]
    .map((metrics) => findingOf(metrics[0]!.kind, { texts: [serverStateText(metrics)], metrics }))
    .sort((left, right) => Number(right.kind === 'growth') - Number(left.kind === 'growth') || left.hosts.length - right.hosts.length);

/** A host that a finding has named needs no further one, except for a leak, which its other troubles do not reveal. */
function isNews({ kind, hosts, resources }: Finding, earlier: readonly Finding[]): boolean {
  if (kind === 'incident') return true;
  const onSameHosts = earlier.filter((other) => hosts.every((host) => other.hosts.includes(host)));
  const isRepeated = (other: Finding): boolean => other.kind === 'growth' || resources.some((name) => other.resources.includes(name));
  return kind === 'growth' || hosts.length === 0 ? !onSameHosts.some(isRepeated) : onSameHosts.length === 0;
}

/** `sourceTracks` has the series of monitoring sources, which only a report has. */
export function analyzeIncidents(
  aggregate: Aggregate,
  facts: SummaryFacts,
  summary: IncidentContext['summary'],
  sourceTracks?: HostTracks,
): Pick<Summary, 'incidents' | 'findings'> {
  const { t0SwarmMs: t0Ms, endSwarmMs, warmUpMs = 0 } = facts;
  const points = t0Ms === null || endSwarmMs === null ? [] : loadedPointsOf(aggregate, t0Ms + warmUpMs, endSwarmMs);
  if (t0Ms === null || points.length === 0) return {};
  const stepMs = aggregate.timeline.stepS * 1000;
  const serverTracks = [aggregate.hosts ?? [], sourceTracks ?? []].flat();
  const incidents = incidentsOf({ aggregate, facts, summary, serverTracks, t0Ms, stepMs, points });
  const states = serverStatesOf(serverTracks, points, stepMs);
  const { backends = [] } = summary;
  const worstFirst = [...incidents.entries()].sort(([, left], [, right]) => totalHarmOf(right) - totalHarmOf(left));
  const recurrences = Map.groupBy(worstFirst, ([, incident]) => signatureOf(incident));
  const evidence = { backends, states, showsGroups: aggregate.groups.size > 1 };
  const candidates = [
    ...[...recurrences.values()].map((same) => ({ ...incidentFinding(same[0]![1], same.length, evidence), incident: same[0]![0] })),
    ...backendFindings(evidence),
    ...stateFindings(states),
  ];
  const findings: Finding[] = [];
  for (const candidate of candidates) if (findings.length < FINDINGS_MAX && isNews(candidate, findings)) findings.push(candidate);
  return { ...(incidents.length > 0 && { incidents }), ...(findings.length > 0 && { findings }) };
}
