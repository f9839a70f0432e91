// The control routes: health, counters, and the settings that change the target's behavior during a run. They bypass
// the gate, so they respond whatever faults are injected. Settings can be changed only from loopback, so that remote
// clients cannot break a target that listens on all addresses.

import type { FastifyInstance } from 'fastify';
import { statsOf, type TargetStats } from './counters.ts';
import { checkSettings } from './options.ts';
import type { TargetService } from './service.ts';

export function isLoopbackClient(address: string | undefined): boolean {
  return address !== undefined && (address === '::1' || /^(::ffff:)?127\.\d+\.\d+\.\d+$/.test(address));
}

export function targetStats(service: TargetService): TargetStats {
  return statsOf(service.counters, service.clock.nowMs() - service.startedAtMs);
}

export async function controlRoutes(scope: FastifyInstance, { service }: { service: TargetService }): Promise<void> {
  scope.addHook('onRequest', (_request, _reply, proceed) => {
    service.counters.controlRequests += 1;
    proceed();
  });
  scope.get('/health', (_request, reply) => reply.send({ status: 'ok' }));
  scope.get('/api/stats', (_request, reply) => reply.send(targetStats(service)));
  scope.get('/api/settings', (_request, reply) => reply.send(service.settings));
  scope.patch('/api/settings', (request, reply) => {
    if (!isLoopbackClient(request.socket.remoteAddress)) {
      return reply.code(403).send({ error: 'loopback_only', message: 'settings can be changed from this machine only' });
    }
    const checked = checkSettings(service.settings, request.body);
    if (!checked.ok) return reply.code(400).send({ error: 'bad_settings', message: checked.errors.join('; ') });
    service.settings = checked.value;
    return reply.send(service.settings);
  });
}
