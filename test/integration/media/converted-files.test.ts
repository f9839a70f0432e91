// Ordinary recordings are converted once on the operator's machine, and nodes send them without the originals.

import { mkdtempSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readScenario } from '../../../node/app/plan/read-scenario.ts';
import { stateFolder } from '../../../node/app/state-folder.ts';
import type { WebrtcOptions } from '../../../node/endpoints/webrtc/options.ts';
import { loadEndpointProfiles, loadPublishProfile } from '../../../node/endpoints/webrtc/publish-files.ts';
import { decodeG711 } from '../../../node/protocols/media/codec/g711.ts';
import type { PacketScript } from '../../../node/protocols/media/packet-script.ts';
import type { AudioOptions } from '../../../node/protocols/media/stream-options.ts';
import { checkStream, loadScripts } from '../../../node/protocols/media/stream-scripts.ts';
import { clipFolder, PICTURE, TONE } from '../../support/media/clip-files.ts';
import { needs } from '../../support/prerequisites.ts';

const { folder, make, write, read, convert } = clipFolder();

function scenarioOf(type: string, media: object) {
  const call = { server: `${type}:127.0.0.1`, call: `${type}:room@127.0.0.1`, media };
  const behavior = type === 'webrtc' ? { whip: { url: 'http://127.0.0.1:1/whip' }, publish: media } : call;
  const groups = { g: { type, load: { endpoints: 3, shape: [{ step: 3, for: '1s' }] }, behavior } };
  return { text: JSON.stringify({ name: 'files', groups }), file: 'files.yaml', variables: {} };
}

/** Reads the scenario as the operator, and again as a node that has only the derived files. */
async function onNode<Options = { media: { audio: AudioOptions } }>(type: string, media: object) {
  const operator = await readScenario({ ...scenarioOf(type, media), folder });
  if (!operator.ok) throw new Error(operator.problems[0]?.message);
  const nodeFolder = mkdtempSync(join(folder, 'node-'));
  for (const [path, bytes] of operator.value.built ?? []) writeFileSync(join(nodeFolder, path), bytes);
  const node = await readScenario({ ...scenarioOf(type, media), folder: nodeFolder, isUnpacked: true });
  const { groups, notes } = operator.value.scenario;
  expect(node.ok && node.value.scenario.groups[0]?.behavior).toEqual(groups[0]?.behavior);
  return { options: groups[0]?.behavior as Options, nodeFolder, notes: notes.map(({ message }) => message) };
}

const bytesOf = (script: PacketScript | null): Buffer => Buffer.concat(script?.packets.map(({ payload }) => payload) ?? []);

/** Counts the periods in half a second of PCMU, to the nearest 10 Hz. */
function pitchHzOf(bytes: Uint8Array): number {
  const samples = decodeG711('PCMU', bytes.subarray(2000, 6000));
  return 10 * Math.round(samples.filter((sample, index) => sample >= 0 && (samples[index - 1] ?? 0) < 0).length / 5);
}

it('sends the built-in speech in both G.711 codecs', async () => {
  const { options, nodeFolder, notes } = await onNode('sip', { audio: { file: 'builtin', accept: ['PCMA'] } });
  for (const law of ['PCMU', 'PCMA'] as const) {
    const samples = decodeG711(law, bytesOf(loadScripts(options.media.audio, nodeFolder)(law, 30)));
    expect(samples.length / 8000).toBeGreaterThan(5);
    expect(samples.filter((sample) => Math.abs(sample) > 1000).length / samples.length).toSatisfy((loud) => loud > 0.3 && loud < 0.8);
  }
  expect(notes).toEqual([]);
});

const ffmpeg = needs('ffmpeg');
describe.skipIf(ffmpeg.isMissing)(ffmpeg.title('with ffmpeg'), { timeout: 60_000 }, () => {
  it('converts both tracks of a phone video', async () => {
    const file = make("-it's: a talk.mov", `${PICTURE} ${TONE} -c:v libx264 -c:a aac`);
    const { options, nodeFolder, notes } = await onNode('h323', { video: { file }, audio: { file } });
    expect(options.media).toMatchObject({ video: { clip: { frameCount: 30, profileLevelId: expect.stringMatching(/^42/) } } });
    expect(pitchHzOf(bytesOf(loadScripts(options.media.audio, nodeFolder)('PCMU', null)))).toBe(440);
    expect(notes).toEqual([expect.stringContaining('converted to PCMU'), expect.stringContaining('converted to H264 (100x60')]);
  });

  it('fits a wide video into the picture size that peers accept by default', async () => {
    const file = make('wide.avi', '-f lavfi -i testsrc2=s=1600x720:d=0.1');
    const { options } = await onNode('h323', { video: { file } });
    expect(options.media).toMatchObject({ video: { clip: { width: 1280, height: 576, profileLevelId: '42c01f' } } });
  });

  it.each([
    ['video', 'H264'],
    ['audio', 'opus'],
  ])('does not try to convert a capture to %s', async (kind, codec) => {
    const file = write('call.pcap', Buffer.from('d4c3b2a102000400', 'hex'));
    const result = await readScenario({ ...scenarioOf('sip', { [kind]: { file, codec } }), folder });
    expect(result).toMatchObject({ problems: [{ message: expect.stringContaining('with the key pcap') }] });
  });

  it('does not take cover art for video', async () => {
    const file = make('album.mp3', `${TONE} -f lavfi -i color=s=64x64:r=1:d=1 -map 0 -map 1 -c:v mjpeg`);
    await expect(onNode('sip', { video: { file } })).rejects.toThrow('matches no streams');
  });

  it('converts a file again only after it has changed', async () => {
    const cache = join(stateFolder() as string, 'converted-media');
    const entries = () => readdirSync(cache).map((name) => statSync(join(cache, name)).ino);
    const audio = { file: make('song.mp3', TONE), codec: 'opus' };
    const first = await onNode('sip', { audio });
    const before = entries();
    await onNode('sip', { audio });
    expect(entries()).toEqual(expect.arrayContaining(before));
    make('song.mp3', '-f lavfi -i sine=900:d=1');
    expect((await onNode('sip', { audio })).options).not.toEqual(first.options);
  });

  it('gives each endpoint its own file, and then reuses the files', async () => {
    for (const [index, hz] of [300, 700].entries()) make(`${index}.alaw`, `-f lavfi -i sine=${hz}:r=8000:d=1 -f alaw`);
    const audio = { file: '${endpoint.index}.alaw', codec: 'PCMU' };
    const sip = await onNode('sip', { audio });
    const scriptFor = loadScripts(sip.options.media.audio, sip.nodeFolder);
    expect([0, 1, 2].map((index) => pitchHzOf(bytesOf(scriptFor('PCMU', null, false, index))))).toEqual([300, 700, 300]);
    const { options, nodeFolder } = await onNode<WebrtcOptions>('webrtc', { audio });
    const sendsOf = loadEndpointProfiles(options, loadPublishProfile(options, nodeFolder), nodeFolder);
    const sent = [0, 1, 2].map((index) => Buffer.concat(sendsOf(index).audio?.loop?.frames.map(({ data }) => data) ?? []));
    expect(sent.map(pitchHzOf)).toEqual([300, 700, 300]);
  });

  it('decodes the built-in speech in G.722 at the level of G.711', async () => {
    const { options, nodeFolder } = await onNode('sip', { audio: { file: 'builtin', accept: ['G722'] } });
    const scriptFor = loadScripts(options.media.audio, nodeFolder);
    const decoded = read(make('speech.ulaw', `-i ${write('speech.g722', bytesOf(scriptFor('G722', null)))} -ar 8000 -f mulaw`));
    const levelOf = (bytes: Uint8Array): number => decodeG711('PCMU', bytes).reduce((sum, sample) => sum + Math.abs(sample), 0);
    expect(levelOf(decoded) / levelOf(bytesOf(scriptFor('PCMU', null)))).toBeCloseTo(1, 1);
  });

  it('says why a conversion failed', async () => {
    const result = await readScenario({ ...scenarioOf('sip', { audio: { file: write('page.wav', '<html>') } }), folder });
    expect(result).toMatchObject({ problems: [{ message: expect.stringContaining('ffmpeg could not convert page.wav to PCMU: ') }] });
  });

  const problemsOf = (file: string, codec: AudioOptions['codec']) =>
    checkStream({ file, codec, packetTime: 20 }, 'audio', { fileExists: () => true, read: (path) => ({ ok: true, value: read(path) }) });

  it.each([
    ['talk.aiff', TONE, 'G722', 'an AIFF file'],
    ['untagged.mp3', `${TONE} -id3v2_version 0`, 'G722', 'in the MP3 format'],
    ['large.wav', `${TONE} -rf64 always`, 'PCMU', 'a 64-bit WAV file'],
  ] as const)('a machine without it refuses %s, with a command whose output is accepted', (file, flags, codec, format) => {
    const [problem] = problemsOf(make(file, flags), codec);
    expect(problem?.message).toContain(`${file}: this is ${format}`);
    expect(problemsOf(convert(problem!), codec)).toEqual([]);
    expect(problemsOf(file, 'G729')[0]?.hint).toContain('ffmpeg cannot encode G729');
  });
});
