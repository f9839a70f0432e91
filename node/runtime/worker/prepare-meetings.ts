// Loads the code that listens to meetings and decodes audio, which most scenarios do not need.

import type { WorkerMeetings, WorkerMeetingsInit } from '../../protocols/meetings/worker-meetings.ts';

export async function prepareMeetings(init: WorkerMeetingsInit): Promise<WorkerMeetings | undefined> {
  const { meetings, examples } = init.scenario;
  const decodesAudio = meetings?.verify !== undefined || (examples !== false && examples?.audio);
  // Loading the decoder at the first packet would stall all calls.
  if (decodesAudio) await (await import('../../protocols/media/marks/opus-decoders.ts')).loadOpusDecoders();
  if (meetings === null) return undefined;
  if (meetings.verify !== undefined) {
    (await import('../../protocols/media/marks/detector.ts')).loadCodebook();
    (await import('../../protocols/media/marks/spoken-detector.ts')).loadTemplates();
  }
  const { WorkerMeetings } = await import('../../protocols/meetings/worker-meetings.ts');
  return new WorkerMeetings(init);
}
