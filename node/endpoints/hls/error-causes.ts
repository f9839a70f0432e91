// Explains the error causes of the type `hls`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  'playlist-malformed': 'The response is not a playlist, or it contains nothing playable.',
  'playlist-empty': 'A live playlist has no segments, as is usual just before a stream begins. The viewer keeps reloading it.',
  'playlist-stale':
    'A video or audio playlist has not changed for three target durations. The ' +
    'encoder has stopped, or a cache is serving an old copy.',
  'playlist-reset':
    'The media sequence numbers restarted. The viewer follows the new numbers after three ' +
    'target durations, whereas hls.js stalls until they catch up.',
  'playlist-gone, segment-gone': 'All retries failed.',
  'not-media':
    'A segment or initialization section is empty, is text such as a web page, or is in no ' +
    'known format. With AES-128, its length is not a multiple of 16 bytes.',
  'key-invalid': 'The response to a key request does not have 16 bytes.',
  'segment-gap': 'The playlist marks media as missing (`EXT-X-GAP`) after playback has begun.',
  'range-mismatch': 'A 206 response does not have the requested length.',
  'range-ignored': 'The server returned the whole file for a byte range request. Playback continues.',
  'track-unknown': 'The stream does not have the track named in `audio` or `subtitles`.',
  'stream-ended': "A live stream ended before the viewer's session did.",
};
