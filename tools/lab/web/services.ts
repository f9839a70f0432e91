// Runs the web lab's own servers inside its namespaces. It prints a line when they listen, and ends when its standard input
// closes, which ends every other process of the lab too.

import { out } from '../../../node/adapters/terminal.ts';
import { startForwardProxy } from './forward-proxy.ts';
import { startNameServer } from './name-server.ts';
import { startOrigin } from './origin.ts';

await Promise.all([startNameServer(), startOrigin(), startForwardProxy()]);
out('ready');
process.stdin.resume().once('end', () => process.kill(process.pid, 'SIGKILL'));
