// Finds Kamailio's WebSocket module, which Debian ships in a package without any program.

import { globSync } from 'node:fs';

export const hasKamailioWebSocket = (): boolean => globSync('/usr/lib/*/kamailio/modules/websocket.so').length > 0;
