// Keeps unsaved scenario edits by path while the page is open, so that they survive switching scenarios or dropping a
// file. Each draft remembers the version it is based on, to detect concurrent changes.

import type { VersionedScenario } from '../state/api.ts';

export interface Draft {
  readonly saved: VersionedScenario;
  readonly text: string;
}

/** Equal to the maximum number of scenarios listed. */
const DRAFTS_MAX = 200;
const drafts = new Map<string, Draft>();

export const draftOf = (path: string): Draft | null => drafts.get(path) ?? null;

export function storeDraft(path: string, draft: Draft): void {
  drafts.delete(path);
  if (draft.text === draft.saved.text) return;
  const [oldest] = drafts.keys();
  if (drafts.size >= DRAFTS_MAX && oldest !== undefined) drafts.delete(oldest);
  drafts.set(path, draft);
}
