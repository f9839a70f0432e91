// One sample behavior per endpoint type, which the compliance suite can point at any address. Each has short timeouts
// and does some work against a healthy target. The suite fails until a new type is added here.

import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import type { EndpointSubject } from '../../node/library/compliance/endpoint-cases.ts';
import type { SystemProgram } from '../support/prerequisites.ts';

export interface EndpointSample extends Omit<EndpointSubject, 'type' | 'startServer'> {
  readonly needs?: readonly SystemProgram[];
}

/** A copy, because a type may keep private files in the scenario's folder. */
export const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-examples-'));
cpSync(new URL('../../node/endpoints/examples/', import.meta.url), scenarioFolder, { recursive: true });
writeFileSync(
  join(scenarioFolder, 'journey.js'),
  `export default async function (user) {
    for (const name of ['first', 'second']) {
      const response = await user.fetch('/' + name, { name, query: { user: user.index } });
      user.check(response, { ok: (answer) => answer.ok && answer.json().ok === true });
      await user.sleep('200ms');
    }
  }`,
);
afterAll(() => rmSync(scenarioFolder, { recursive: true }));

export const samples: Readonly<Record<string, EndpointSample>> = {
  http: {
    behavior: (port, timeout = '800ms') => ({
      baseUrl: `http://127.0.0.1:${port}`,
      timeout,
      think: '20ms',
      retryDelay: '20ms',
      onFailure: 'continue',
      requests: [
        { name: 'get', url: '/', checks: [{ status: 200 }], captures: { ok: { json: '$.ok' } } },
        { name: 'post', method: 'POST', url: '/', json: { id: '${endpoint.id}' } },
      ],
    }),
    expectedMetric: 'http_req_duration',
  },
  script: {
    behavior: (port, timeout = '800ms') => ({ file: './journey.js', baseUrl: `http://127.0.0.1:${port}`, timeout, retryDelay: '20ms' }),
    expectedMetric: 'http_req_duration',
  },
  websocket: {
    behavior: (port, timeout) => ({
      url: `ws://127.0.0.1:${port}/`,
      send: { rate: 50, json: { id: '${message.id}', at: '${message.sentAtMs}' } },
      roundTrip: { when: { json: '$.id' }, id: '$.id', timeout: timeout ?? '800ms' },
      delivery: { when: { json: '$.id' }, id: '$.id', sentAt: '$.at' },
      ping: timeout ?? '50ms',
      reconnect: { attempts: 5, wait: '20ms', factor: 1 },
      after: [{ name: 'bye', url: `http://127.0.0.1:${port}/`, timeout: timeout ?? '200ms' }],
    }),
    expectedMetric: 'ws_rtt',
  },
  hls: {
    behavior: (port, timeout = '800ms') => ({ url: `http://127.0.0.1:${port}/live.m3u8`, timeout, restart: '50ms' }),
    expectedMetric: 'hls_first_frame',
  },
  viewer: {
    behavior: (port, timeout = '800ms') => ({
      stream: { url: `http://127.0.0.1:${port}/live.m3u8`, timeout, restart: '50ms' },
      socket: { url: `ws://127.0.0.1:${port}/`, onOpen: [{ text: 'here' }], reconnect: { attempts: 5, wait: '20ms', factor: 1 } },
    }),
    expectedMetric: 'hls_first_frame',
  },
  webrtc: {
    behavior: (port) => ({
      whep: { url: `http://127.0.0.1:${port}/whep` },
      subscribe: { only: 'audio' },
      reconnect: { attempts: 2, wait: '20ms', factor: 1 },
    }),
    expectedMetric: 'webrtc_first_packet',
    targets: ['127.0.0.1:*'],
  },
  exec: {
    behavior: (port) => ({
      command: ['python3', './tcp_echo.py'],
      settings: { host: '127.0.0.1', port, intervalMs: 20 },
      targets: [`127.0.0.1:${port}`],
      endpointsPerProcess: 4,
      metrics: { echo_rtt: { kind: 'trend', unit: 'ms' }, echo_lines: { kind: 'counter' } },
    }),
    expectedMetric: 'echo_rtt',
    // A plain echo client may mistake garbage for its echo.
    unnoticedModes: ['garbage', 'half'],
    // This is still shorter than the program's own socket timeout.
    graceMs: 4000,
    needs: ['python3'],
  },
  sip: {
    behavior: (port, timeout = '800ms') => ({
      server: `sip:127.0.0.1:${port};transport=tcp`,
      call: `sip:meeting@127.0.0.1:${port}`,
      joinedWhen: 'media',
      redial: { attempts: 5, wait: '20ms', factor: 1 },
      media: { firstPacketTimeout: timeout },
    }),
    expectedMetric: 'sip_call_setup',
  },
  h323: {
    behavior: (port) => ({
      server: `h323:127.0.0.1:${port}`,
      call: 'meeting',
      joinedWhen: 'media',
      redial: { attempts: 5, wait: '20ms', factor: 1 },
    }),
    expectedMetric: 'h323_call_setup',
  },
  rtp: {
    behavior: (port, timeout = '800ms') => ({
      streams: [{ to: `127.0.0.1:${port}`, audio: 'audio-80k' }],
      joinedWhen: 'media',
      firstPacketTimeout: timeout,
    }),
    expectedMetric: 'rtp_first_packet',
    isDatagram: true,
  },
  sipp: {
    behavior: (port, timeout = '800ms') => ({
      server: `127.0.0.1:${port}`,
      transport: 't1',
      localIp: '127.0.0.1',
      calls: { length: '50ms', rate: 5 },
      timeouts: { receive: timeout },
    }),
    expectedMetric: 'sipp_response_time',
    needs: ['sipp'],
  },
};
