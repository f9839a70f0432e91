// Tests which secrets a script's user keeps masked.

import { expect, it } from 'vitest';
import { createRedactor } from '../../../../node/base/redactor.ts';
import { ScriptSession } from '../../../../node/endpoints/script/session.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it.each(['found', 'marked'] as const)('masks the token of a login after many later ones (%s)', (origin) => {
  const redactor = createRedactor();
  const session = new ScriptSession({ context: { clock: new ManualClock(0) } } as never, { redactor } as never);
  session.holdSecret('from-the-login', origin);
  for (let page = 0; page < 2000; page++) session.holdSecret(`page-${page}-token`, origin);
  expect(redactor.text('/from-the-login/page-1999-token')).toBe('/.../...');
  expect(session.secrets).toContain('from-the-login');
  expect(session.secrets).not.toContain('page-1000-token');
});
