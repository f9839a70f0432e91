// Starts the servers of scenarios/hybrid-meeting.yaml: Asterisk ConfBridge, and a SockJS service with its rosters.

import { fileURLToPath } from 'node:url';
import { CONFBRIDGE_WEB_ACCOUNT, startConfBridge } from './confbridge.ts';
import { type RosterService, startRosterService } from './roster-service.ts';

export interface HybridMeetingLab {
  /** The arguments with which `quilt-swarm` runs the scenario against these servers, on two nodes. */
  readonly args: readonly string[];
  readonly rosters: RosterService;
  readonly stop: () => Promise<void>;
}

const SCENARIO = fileURLToPath(new URL('../../../scenarios/hybrid-meeting.yaml', import.meta.url));

export async function startHybridMeetingLab(): Promise<HybridMeetingLab> {
  const bridge = await startConfBridge();
  const rosters = await startRosterService(bridge.manager).catch(async (error) => {
    await bridge.stop();
    throw error;
  });
  const variables = {
    sip: `127.0.0.1:${bridge.sipPort}`,
    h323: `127.0.0.1:${bridge.h323Port}`,
    webSocket: bridge.webSocketUrl,
    events: rosters.url,
    password: CONFBRIDGE_WEB_ACCOUNT.password,
  };
  const variableFlags = Object.entries(variables).flatMap(([name, value]) => ['-e', `${name}=${value}`]);
  return {
    args: ['run', SCENARIO, ...variableFlags, '--nodes', '2'],
    rosters,
    stop: () => {
      rosters.stop();
      return bridge.stop();
    },
  };
}
