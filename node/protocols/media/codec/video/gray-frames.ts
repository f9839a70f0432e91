// A gray image as encoded by real encoders: a keyframe, and a delta frame that changes nothing, not even the decoder
// state. The delta frame can therefore be repeated or dropped freely. Each size was generated with
//
//   ffmpeg -f lavfi -i nullsrc=1280x720,lutyuv=128:128:128 -frames 2 -threads 1 -crf 63 OPTIONS gray.ivf

import { type ByHeight, byHeight } from './payload-helpers.ts';

const decodeBase64ByHeight = (texts: ByHeight<string>): ByHeight<Uint8Array> => byHeight((height) => Buffer.from(texts[height], 'base64'));

// -c libvpx -qmin 63 -b:v 1M
export const VP8_REPEAT = decodeBase64ByHeight({
  180: 'sQIALxH8ABgAGFgv9AAIgAQzX61yT5WAAA==',
  360: 'sQQALxH8ABgAGFgv9AAIgAQAAIbQWY6L3KTX5yrGRWZCT7MUYaCyoAA=',
  720:
    'EQwALxH8ABgAGFgv9AAIgAQAAIAAEAACG20Y1+2i2u20G1u2c2s2zG1m2U2q2yG1G2O2m2xm0o2G2jGv20W122g2t2zm1m2Y2s2ym1W2Q2o2x2022M2lGw20Y1+2' +
    'i2u20G0AAA==',
  1080:
    'ERgALxH8ABgAGFgv9AAkQIAAIAAEAACAABAAAgBJttZttoNtr9ttKNtjttqttsxttbttottsNttNttkNtrNts5ttdttoxtsZttRttlNtrNttBttfttpRtsdttVtt' +
    'mNtrdttFtthttpttshttZttnNtrtttGNtjNtqNtspttZttoNtr9ttKNtjttqttsxttbttottsNttNttkNtrNts5ttdttoxtsZttRttlNtrNttBttfttpRtsdttVt' +
    'tmNtrdttFttMAA==',
});

// -c libvpx-vp9 -error-resilient 1 -tile-columns 0 -lag-in-frames 0
export const VP9_KEY = decodeBase64ByHeight({
  180: 'g0mDQgAT8AswAOCQcGXAAADAYAAAQ4GvPygvYA==',
  360: 'g0mDQgAn8BZwAOCQcGXAAACgYPov0ABBKJEiTx48OPHjR48dPHjw48eA',
  720:
    'g0mDQgBP8CzwAOCQcGXAAADAYPov/DgAQSiRIkSJEdSqVKlUrlKlUqVKuUqVSpUq5SpUqlSqlKlSqVKqSqVKpUqpKpUqlSqkqlSqVKqSqVKpUqpKpUqlSpUEEEII' +
    'IIQQQQQgggghBAA=',
  1080:
    'g0mDQgB38ENwAOCQcGXAAADAYPov/DgAQSiRIkSJEiRIkKVKpUqVSpUqpSpVKlSqVKlVKVKlUqVKpUqZSpUqlSpVKlTJVKlUqVKpUqZKpUqlSpVKlTJVKlUqVKpU' +
    'qZKpUqlSpVKlTJVKlUqVKpUqZKpUqlSpVKlTJVKlUqVKpUqZKpUqlSpVKlTJVKlUqVKpUqZKpUqlSpVKlTJVKlUqVKpUqZKpUqlSpVKlSgA=',
});
export const VP9_REPEAT = decodeBase64ByHeight({
  180: 'hwECSEAHBIODP8AABiAAAFo1F64Q',
  360: 'hwECSEAHBIODP8AAByfRfo4YAABYPRyZTUA=',
  720: 'hwECSEAHBIODP8AADSfRf+H49vRGwpzGAABsbUMsgW8g',
  1080: 'hwECSEAHBIODP8AADyfRf+H5t/9vlg6CQlWgAGsjfGiw',
});

// -c libaom-av1 -usage realtime -cpu-used 8 -lag-in-frames 0 -aom-params enable-order-hint=0:enable-cdef=0
// Each entry is the content of one OBU, without its header and size.
export const AV1_SEQUENCE = decodeBase64ByHeight({
  180: 'AAAABDz+zNmACA==',
  360: 'AAAADMT/ZzZgAg==',
  720: 'AAAALUz/s82YAIA=',
  1080: 'AAAAQqu/w3dmACA=',
});
export const AV1_KEY = decodeBase64ByHeight({
  180: 'EEpwFlllhAC3EeK7ixV8CgFL4Ik6+WRYJ/DKifA=',
  360: 'EEtgHXXXRQC1Yr32fweB/OesWgtVm8M18bMlWgm7nmwUmIQCiEpdmiTRsJ9b8afh7kHiCEbSR48NOAI=',
  720: 'EEtgHXXXRQC1Yr32fweB/OesWgtVm8M18bMlR68Q3Abz/3433vPY7me38O//AQgFg/k0GE8YW5YPtLQ/vRxuiiAGKzndSmAoJ5X5dSJjQA==',
  1080:
    'EEtgHXXXRQD02pOQZ/6Rb2yuqUIufPvJzl3CCFKluQlsYYE45RfYjXJ0jaXCzojgy+XofZokFzCeFTqff1TT+JOHwz7yaoku7RtpRHD8uNiZkEIm/Ew5bw+W+DQ2' +
    '8nrt59X9bGPwvpR4MZRdicGnPxrIQA==',
});
export const AV1_REPEAT = decodeBase64ByHeight({
  180: 'MMBA/fgFP8D///8RAJe98y/f4A==',
  360: 'MMBA/fgFP8D///8RAJg04BD1XsidP94o',
  720: 'MMBA/fgFP8D///8RAJg04BD1erI/hDt8MMn8Vbc9Jkh0o9aPMiuC',
  1080: 'MMBA/fgFP8D///8RANNE6WBx3VuvcgucTPGKrZ0Y1mH2DEA=',
});
