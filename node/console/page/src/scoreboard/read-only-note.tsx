// Replaces the run controls in a read-only session, and explains how to get control.

import type { SessionView } from '../../../protocol.ts';
import { CommandLine } from '../components/components.tsx';

export function ReadOnlyNote({ reason }: { reason: NonNullable<SessionView['watchesBecause']> }) {
  if (reason === 'link') return <p class="watch-note dim">This link is read-only. To control the run, you need an operator link.</p>;
  return (
    <p class="watch-note dim">
      <span>This page is read-only, because its console has no operator key. With the key, control the run with</span>{' '}
      <CommandLine command="quilt-swarm console TICKET --key operator.key" />{' '}
      <span>or from the page of the node that created the swarm.</span>
    </p>
  );
}
