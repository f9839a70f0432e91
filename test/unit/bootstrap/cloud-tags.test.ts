// Tests how the expiry time is read from the tags of a cloud resource, which anyone with access to the account can edit.

import { expect, it } from 'vitest';
import { parseExpiryTag, parseTagDescription, TAG_KEYS } from '../../../bootstrap/cloud.ts';

it.each([
  ['1800000000000', 1_800_000_000_000],
  ['8640000000000000', 8_640_000_000_000_000],
  ['8640000000000001', null],
  ['99999999999999999999', null],
  ['1.5', null],
  ['soon', null],
  ['', null],
  [undefined, null],
])('reads the expiry tag %j as %j', (tag, expiresWallMs) => {
  expect(parseExpiryTag(tag)).toBe(expiresWallMs);
  expect(parseTagDescription(`${TAG_KEYS.run}=r1 ${TAG_KEYS.expires}=${tag}`)).toEqual({ runId: 'r1', expiresWallMs });
});
