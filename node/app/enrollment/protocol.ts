// The requests that an operator sends to the agent of an enrolled host, and the agent's responses. They carry a ticket
// and nothing that could name a program or a file. Unknown fields are ignored, so that different builds can still
// report their versions to each other and revoke a key.

import * as z from 'zod';
import { type ListenAddress, parseListenAddress, uriHost } from '../../base/host-port.ts';

export const AGENT_PORT = 4100;

export const requestSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('status') }),
  /** Repeated every second of a run. With `seed`, the scout reaches that node through the operator's connection. */
  z.object({ type: z.literal('invite'), ticket: z.string(), seed: z.string().regex(/^\w+$/).optional() }),
  z.object({ type: z.literal('release'), swarmId: z.string() }),
  z.object({ type: z.literal('revoke') }),
]);

export const responseSchema = z.object({
  version: z.string(),
  /** The labels of the host's scout. */
  labels: z.record(z.string(), z.string()).optional(),
  commandLabels: z.array(z.string()).optional(),
  /** The node ID of the invited scout. */
  node: z.string().optional(),
  refusal: z.object({ code: z.templateLiteral(['QUILT_', z.string()]), message: z.string(), hint: z.string().optional() }).optional(),
});

export type AgentRequest = z.output<typeof requestSchema>;
export type AgentResponse = z.output<typeof responseSchema>;

/** Parses HOST, HOST:PORT, or an IPv6 address, which needs brackets before a port. */
export function parseAgentAddress(text: string): ListenAddress | null {
  const withPort = [`${text}:${AGENT_PORT}`, text, `[${text}]:${AGENT_PORT}`].map(parseListenAddress).find((each) => each !== null);
  return withPort === undefined || withPort.port === 0 || /^\d+$/.test(text) ? null : withPort;
}

export const agentAddressText = ({ host, port }: ListenAddress): string =>
  (port === AGENT_PORT ? host : `${uriHost(host)}:${port}`).toLowerCase();
