// Locates janus-whep-server, an independent WHEP server to test against. `npm run test:setup` installs it without install scripts,
// because an addon that it does not need would ask for a compiler.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { INSTALL_FOLDER } from '../../../node/app/doctor/install.ts';

export const WHEP_SERVER_PACKAGE = 'janus-whep-server@1.1.0';
export const WHEP_SERVER_MANIFEST = join(INSTALL_FOLDER, 'npm/lib/node_modules/janus-whep-server/package.json');

export const hasWhepServer = (): boolean => existsSync(WHEP_SERVER_MANIFEST);
