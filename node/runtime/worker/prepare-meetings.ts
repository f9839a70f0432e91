// Loads the code that listens to meetings, which most scenarios do not need.

import type { WorkerMeetings, WorkerMeetingsInit } from '../../protocols/meetings/worker-meetings.ts';

export async function prepareMeetings(init: WorkerMeetingsInit): Promise<WorkerMeetings | undefined> {
  const { meetings } = init.scenario;
  if (meetings === null) return undefined;
  // Loading the decoder at the first packet would stall all calls.
  if (meetings.verify !== undefined) await (await import('../../protocols/media/marks/opus-decoders.ts')).loadOpusDecoders();
  const { WorkerMeetings } = await import('../../protocols/meetings/worker-meetings.ts');
  return new WorkerMeetings(init);
}
