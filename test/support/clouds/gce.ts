// A mock Google Compute Engine on loopback HTTP, with authentication (google-token-endpoints.ts) and the v1 API of one project
// (gce-project.ts). Requests and responses are validated against Google's schema (gce-schema.ts); violations are
// recorded and invalid requests are rejected. Tests can inject throttling, failures and expired tokens. Sleeping
// advances the mock clock and also `Date`, which Google's library uses for signing.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import type { CloudComponents } from '../../../bootstrap/cloud.ts';
import { requestText } from '../request-body.ts';
import {
  type FakeMachine,
  GoogleError,
  GoogleProject,
  gceNotFound,
  HOST_PROJECT,
  IMAGES,
  imageGb,
  type Json,
  NETWORKS,
  SUBNETWORKS,
  ZONES,
} from './gce-project.ts';
import { messageViolations, queryViolations, type Route, routeOf } from './gce-schema.ts';
import { GoogleLogins, type LoginName, loginFile, PROJECT } from './google-token-endpoints.ts';

const BODY_BYTES_MAX = 4 * 1024 * 1024;

export interface FakeGoogle {
  readonly project: GoogleProject;
  readonly url: string;
  /** Environment variables that point the client at this mock. */
  readonly environment: Record<string, string | undefined>;
  readonly components: CloudComponents;
  /** Schema violations in requests and responses. */
  readonly violations: readonly string[];
  /** Method names such as `Instances.Insert` in call order, including failed calls. */
  readonly calls: readonly string[];
  readonly concurrentCallsMax: number;
  readonly tokensIssued: number;
  readonly sleptMs: readonly number[];
  /** Makes the next `count` API calls fail before they have any effect. */
  failNext(count: number, status: number, reason: string): void;
  /** Makes the next `count` calls of this method fail after they have taken effect. */
  dropResponses(count: number, method: string): void;
  /** Handles an API call like `fetch`, but without a socket. */
  fetchApi(
    url: URL,
    init: { method: string; headers: { authorization: string }; body?: string },
  ): Promise<Pick<Response, 'ok' | 'status' | 'text'>>;
  /** Switches the client to these credentials and returns the path of their file. */
  login(name: LoginName): string;
  /** Revokes all tokens issued so far. */
  revokeTokens(): void;
  /** Makes the token endpoint reject requests with this error. */
  refuseTokens(error: string): void;
  /** Makes the next `count` impersonation or metadata server token requests fail with 502. */
  failTokens(count: number): void;
  close(): Promise<void>;
}

class FakeComputeApi {
  readonly project = new GoogleProject();
  readonly violations: string[] = [];
  readonly calls: string[] = [];
  readonly logins = new GoogleLogins(() => this.project.nowMs);
  readonly failures: Array<{ status: number; reason: string }> = [];
  readonly responsesToDrop: string[] = [];
  activeCalls = 0;
  activeCallsMax = 0;
  url = '';

  api(request: Pick<IncomingMessage, 'method' | 'headers'>, url: URL, text: string): Json {
    if (/^\/v\d\//.test(url.pathname) && this.logins.isAuthorized(request.headers.authorization)) return this.policyApi(url, text);
    const route = routeOf(request.method ?? '', url.pathname);
    if (route === null) {
      this.violations.push(`Google has no ${request.method} ${url.pathname}`);
      throw gceNotFound(url.pathname);
    }
    const { method } = route;
    this.calls.push(method.name);
    if (!this.logins.isAuthorized(request.headers.authorization)) throw new GoogleError(401, 'authError', 'Invalid Credentials');
    const failure = this.failures.shift();
    if (failure !== undefined) throw new GoogleError(failure.status, failure.reason, 'injected by the test');
    this.project.countCall(method.name);
    const body = text === '' ? undefined : (JSON.parse(text) as Json);
    const requestViolations = [
      ...queryViolations(method, url.searchParams),
      ...(method.body === null ? [] : messageViolations(method.body, body)),
    ];
    if (method.body === null && body !== undefined) requestViolations.push(`${method.name} takes no body`);
    this.violations.push(...requestViolations);
    if (requestViolations.length > 0) throw new GoogleError(400, 'badRequest', requestViolations.join('; '));
    const isHostNetworkCall =
      /^(Firewalls|Routes|Routers|Networks|Subnetworks|GlobalOperations)\./.test(method.name) && route.parameters.project === HOST_PROJECT;
    if (route.parameters.project !== PROJECT && !method.name.startsWith('Images.') && !isHostNetworkCall)
      throw new GoogleError(403, 'forbidden', 'another project');
    if (isHostNetworkCall && !this.project.hasHostProjectAccess && !method.name.startsWith('Subnetworks.'))
      throw new GoogleError(403, 'forbidden', `Required permission for ${method.name}`);
    const result = this.routing(route) ?? this.dispatch(route, url.searchParams, body ?? {});
    this.violations.push(...messageViolations(method.response, result).map((violation) => `answer: ${violation}`));
    const dropIndex = this.responsesToDrop.indexOf(method.name);
    if (dropIndex >= 0) {
      this.responsesToDrop.splice(dropIndex, 1);
      throw new GoogleError(503, 'backendError', 'the answer is lost');
    }
    return result;
  }

  /** Serves the Resource Manager and Organization Policy APIs, which the schema does not cover. */
  policyApi({ pathname }: URL, text: string): Json {
    const { policies, missingPermissions } = this.project;
    if (pathname === `/v1/projects/${PROJECT}:testIamPermissions`)
      return { permissions: (JSON.parse(text).permissions as string[]).filter((each) => !missingPermissions.has(each)) };
    const constraint = new RegExp(`^/v2/projects/${PROJECT}/policies/(.+):getEffectivePolicy$`).exec(pathname)?.[1];
    if (policies === null) throw new GoogleError(403, 'forbidden', `Permission 'orgpolicy.policy.get' denied on ${pathname}`);
    return { spec: { rules: policies[orNotFound(constraint, pathname)] ?? [] } };
  }

  dispatch({ method, parameters }: Route, query: URLSearchParams, body: Json): Json {
    const { project } = this;
    const { zone = '', region = '', instance = '', address = '', firewall = '', operation = '', network = '' } = parameters;
    const requestId = query.get('requestId');
    const regionZones = region === '' ? undefined : ZONES[region];
    if (region !== '' && regionZones === undefined) throw gceNotFound(`regions/${region}`);
    switch (method.name) {
      case 'Instances.Insert':
        return { ...project.insertMachine(zone, body, requestId) };
      case 'Instances.Delete':
        return { ...project.deleteMachine(`${zone}/${instance}`) };
      case 'Instances.Get':
        return machineJson(orNotFound(project.machines.get(`${zone}/${instance}`), instance));
      case 'Instances.GetSerialPortOutput':
        orNotFound(project.machines.get(`${zone}/${instance}`), instance);
        return { contents: `the console of ${zone}/${instance}\r\n` };
      case 'Instances.AggregatedList':
        return this.aggregated(query);
      case 'Addresses.Insert':
        return { ...project.insertAddress(region, body, requestId) };
      case 'Addresses.Delete':
        return { ...project.deleteAddress(region, address) };
      case 'Addresses.Get':
        return addressJson(orNotFound(project.addresses.get(`${region}/${address}`), address));
      case 'Addresses.List': {
        const inRegion = [...project.addresses.values()].filter((each) => each.region === region && matchesFilter(query, each));
        const { rows, nextPageToken } = page(inRegion, query, project.pageRows);
        return { items: rows.map(addressJson), ...nextPageToken };
      }
      case 'Firewalls.List': {
        const { rows, nextPageToken } = page(
          [...project.firewalls.values()].filter((each) => matchesFilter(query, each)),
          query,
          project.pageRows,
        );
        return { items: rows, ...nextPageToken };
      }
      case 'Firewalls.Insert':
        return { ...project.insertFirewall(parameters.project ?? '', body) };
      case 'Firewalls.Delete':
        return { ...project.deleteFirewall(firewall) };
      case 'Firewalls.Get':
        return orNotFound(project.firewalls.get(firewall), firewall);
      case 'Projects.Get': {
        const usage = Object.keys(ZONES).reduce((sum, each) => sum + (project.usage(each).CPUS ?? 0), 0);
        return { name: parameters.project, quotas: [{ metric: 'CPUS_ALL_REGIONS', limit: project.coresMax, usage }] };
      }
      case 'Subnetworks.Get': {
        const subnetworkPath = `regions/${region}/subnetworks/${parameters.subnetwork}`;
        const owner = Object.keys(NETWORKS).find((each) => each === parameters.project && subnetworkPath === SUBNETWORKS[each]);
        if (owner === undefined) throw gceNotFound(subnetworkPath);
        const path = NETWORKS[owner]?.replace(/^projects\/[^/]+\//, '');
        return { name: parameters.subnetwork, network: `https://www.googleapis.com/compute/v1/projects/${owner}/${path}` };
      }
      case 'Regions.Get': {
        const usage = project.usage(region);
        const quotas = Object.entries(project.quotas).map(([metric, limit]) => ({ metric, limit, usage: usage[metric] ?? 0 }));
        return {
          name: region,
          status: 'UP',
          zones: regionZones?.map((each) => `${this.url}/compute/v1/projects/${PROJECT}/zones/${each}`),
          quotas,
        };
      }
      case 'MachineTypes.Get':
        return { name: parameters.machine_type, guestCpus: project.coresOf(zone, parameters.machine_type ?? '') };
      case 'Images.Get':
      case 'Images.GetFromFamily': {
        const path = `projects/${parameters.project}/global/images/${parameters.family === undefined ? parameters.image : `family/${parameters.family}`}`;
        if (!IMAGES.includes(path)) throw gceNotFound(path);
        return { name: parameters.image ?? parameters.family, status: 'READY', diskSizeGb: String(imageGb(path)) };
      }
      case 'Networks.Get':
        if (!NETWORKS[parameters.project ?? '']?.endsWith(`/${network}`)) throw gceNotFound(network);
        return { name: network };
      case 'ZoneOperations.Get':
      case 'RegionOperations.Get':
      case 'GlobalOperations.Get':
        return { ...orNotFound(project.operations.get(operation), operation) };
      default:
        throw new GoogleError(501, 'notImplemented', method.name);
    }
  }

  routing({ method, parameters }: Route): Json | null {
    const inNetwork = (resource: Json): Json => ({ network: NETWORKS[parameters.project ?? ''], ...resource });
    if (method.name === 'Routes.List') return { items: this.project.routes.map(inNetwork) };
    if (method.name !== 'Routers.AggregatedList') return null;
    return { items: Object.fromEntries(this.project.routers.map((router) => [router.region, { routers: [inNetwork(router)] }])) };
  }

  aggregated(query: URLSearchParams): Json {
    const { unreachableZones } = this.project;
    // Without returnPartialSuccess, one unreachable zone fails the whole request.
    if (unreachableZones.size > 0 && query.get('returnPartialSuccess') !== 'true')
      throw new GoogleError(503, 'backendError', 'a zone is silent');
    const visible = [...this.project.machines.values()].filter((machine) => {
      machine.hiddenListCalls -= 1;
      return machine.hiddenListCalls < 0 && !unreachableZones.has(machine.zone) && matchesFilter(query, machine.body);
    });
    const { rows, nextPageToken } = page(visible, query, this.project.pageRows);
    const items: Record<string, Json> = {};
    for (const zone of Object.values(ZONES).flat()) {
      const instances = rows.filter((each) => each.zone === zone).map(machineJson);
      const warning = unreachableZones.has(zone)
        ? { code: 'UNREACHABLE', message: `The scope 'zones/${zone}' is not reachable.` }
        : { code: 'NO_RESULTS_ON_PAGE', message: `There are no results for scope 'zones/${zone}' on this page.` };
      items[`zones/${zone}`] = instances.length > 0 ? { instances } : { warning };
    }
    const unreachables = [...unreachableZones].map((zone) => `projects/${PROJECT}/zones/${zone}`);
    return { items, ...nextPageToken, ...(unreachables.length === 0 ? {} : { unreachables }) };
  }
}

function orNotFound<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw gceNotFound(what);
  return value;
}

function page<T>(all: readonly T[], query: URLSearchParams, rowsMax: number): { rows: T[]; nextPageToken: Json } {
  const start = Number(query.get('pageToken') ?? '0');
  const rows = all.slice(start, start + Math.min(rowsMax, Number(query.get('maxResults') ?? '500')));
  return { rows, nextPageToken: start + rows.length < all.length ? { nextPageToken: String(start + rows.length) } : {} };
}

/** Evaluates the three filter forms that the client uses, and rejects all others. */
function matchesFilter(query: URLSearchParams, resource: Json): boolean {
  const filter = query.get('filter') ?? '';
  if (filter === '') return true;
  const [, key = '', operator, value = ''] = /^labels\.([a-z-]+)(=|:)(.+)$/.exec(filter) ?? [];
  const label = (resource.labels as Json | undefined)?.[key];
  if (operator !== undefined) return operator === '=' ? label === value : value === '*' && label !== undefined;
  const pattern = /^name eq "(.+)"$/.exec(filter)?.[1];
  if (pattern === undefined) throw new GoogleError(400, 'invalid', `Invalid value for field 'filter': '${filter}'`);
  return new RegExp(`^(${pattern})$`).test(String(resource.name));
}

function machineJson({ body, zone, status, lastOctet = 251 }: FakeMachine): Json {
  const [first, ...others] = body.networkInterfaces as Json[];
  const accessConfigs = (first?.accessConfigs as Json[] | undefined)?.map((each) => ({ natIP: `198.51.100.${lastOctet}`, ...each }));
  const networkInterfaces = [
    { ...first, networkIP: `10.0.0.${lastOctet}`, ...(accessConfigs === undefined ? {} : { accessConfigs }) },
    ...others,
  ];
  return { kind: 'compute#instance', ...body, networkInterfaces, zone: `projects/${PROJECT}/zones/${zone}`, status };
}

const addressJson = ({ user, ...address }: Json): Json => ({ ...address, ...(user === undefined ? {} : { users: [user] }) });

export async function startFakeGoogle(): Promise<FakeGoogle> {
  const fake = new FakeComputeApi();
  const server = createServer(async (request, response) => {
    const url = new URL(request.url ?? '/', fake.url);
    fake.activeCalls += 1;
    fake.activeCallsMax = Math.max(fake.activeCallsMax, fake.activeCalls);
    try {
      const text = await requestText(request);
      if (text.length > BODY_BYTES_MAX) throw new GoogleError(413, 'uploadTooLarge', 'too large');
      // Yields so that simultaneous calls are counted as concurrent.
      await new Promise((resolve) => setImmediate(resolve));
      response.setHeader('content-type', 'application/json');
      response.end(fake.logins.handle(url.pathname, request, text, response) ?? JSON.stringify(fake.api(request, url, text)));
    } catch (error) {
      if (!(error instanceof GoogleError)) fake.violations.push(`the mock threw: ${(error as Error).stack}`);
      const { status = 500, reason = 'backendError', message } = error as Partial<GoogleError> & Error;
      response.statusCode = status;
      const oauth = { error: reason, error_description: message };
      response.end(
        JSON.stringify(
          ['/token', '/sts'].includes(url.pathname)
            ? oauth
            : { error: { code: status, message, errors: [{ reason, message, domain: 'global' }] } },
        ),
      );
    } finally {
      fake.activeCalls -= 1;
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  fake.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const folder = mkdtempSync(join(tmpdir(), 'quilt-gce-'));
  const environment: Record<string, string | undefined> = { QUILT_GCE_ENDPOINT: fake.url };
  const login = (name: LoginName): string => {
    const path = join(folder, 'login.json');
    writeFileSync(path, JSON.stringify(loginFile(name, fake.url)), { mode: 0o600 });
    environment.GOOGLE_APPLICATION_CREDENTIALS = path;
    return path;
  };
  login('service account');
  fake.project.onTime = (nowMs) => vi.setSystemTime(nowMs);
  vi.useFakeTimers({ toFake: ['Date'], now: fake.project.nowMs });
  const sleptMs: number[] = [];
  return {
    project: fake.project,
    url: fake.url,
    environment,
    violations: fake.violations,
    calls: fake.calls,
    sleptMs,
    get concurrentCallsMax() {
      return fake.activeCallsMax;
    },
    get tokensIssued() {
      return fake.logins.issuedCount;
    },
    login,
    async fetchApi(url, init) {
      const result = (status: number, body: Json) => ({ ok: status === 200, status, text: async () => JSON.stringify(body) });
      try {
        return result(200, fake.api(init, url, init.body ?? ''));
      } catch (error) {
        if (!(error instanceof GoogleError)) throw error;
        return result(error.status, { error: { message: error.message, errors: [{ reason: error.reason }] } });
      }
    },
    components: {
      environment: (name) => environment[name],
      wallNowMs: () => fake.project.nowMs,
      random: () => 0.5,
      async sleep(ms, signal) {
        sleptMs.push(ms);
        await new Promise((resolve) => setImmediate(resolve));
        signal?.throwIfAborted();
        fake.project.advance(ms);
      },
    },
    failNext(count, status, reason) {
      for (let index = 0; index < count; index++) fake.failures.push({ status, reason });
    },
    dropResponses(count, method) {
      for (let index = 0; index < count; index++) fake.responsesToDrop.push(method);
    },
    revokeTokens: () => fake.logins.revokeAll(),
    refuseTokens(error) {
      fake.logins.tokenError = error;
    },
    failTokens(count) {
      fake.logins.pendingFailures = count;
    },
    async close() {
      vi.useRealTimers();
      await new Promise((resolve) => {
        server.close(resolve);
        server.closeAllConnections();
      });
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
