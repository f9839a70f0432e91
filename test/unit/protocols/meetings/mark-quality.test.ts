import { expect, it } from 'vitest';
import { MarkQuality } from '../../../../node/protocols/meetings/mark-quality.ts';

const LIMIT = 0.06;
const BAD = 0.2;

/** Two speakers alternate. `x` is a bad mark, and `.` a good one. */
function qualityAfter(marks: string): MarkQuality {
  const quality = new MarkQuality(LIMIT);
  for (const [index, mark] of [...marks].entries()) {
    quality.add(index % 2, mark === 'x' ? BAD : 0);
    quality.retain(() => true);
  }
  return quality;
}

// The first three were recorded behind an Asterisk ConfBridge that lost 20% of its input.
it.each(['.xx.xx.xx', 'xx.x.xx.x..', 'xx..xxxx..', 'xxxx..xx..'])('finds a fault of the mix in %s', (marks) => {
  expect(qualityAfter(marks).fault).not.toBeNull();
});

it.each(['...xxxx...', 'x..x..x..x..x', 'xx..xx..xx', 'xxxx..xx....', 'xxxxxxxx....x'])('finds no fault after %s', (marks) => {
  expect(qualityAfter(marks).fault).toBeNull();
});

it.each(['xxxx...x', 'xxxx..xx...'])('reports the speakers and the value of the bad marks in %s', (marks) => {
  const { fault } = qualityAfter(marks);
  expect([fault?.speakers.toSorted(), fault?.value]).toEqual([[0, 1], BAD]);
});

it('still names a faulty speaker after a stray bad mark of another', () => {
  expect(qualityAfter('x.x.xxx.x').fault).toEqual({ speakers: [0], value: BAD });
});

it('ends a fault when its speakers have left, and does not charge it to a newcomer', () => {
  const quality = qualityAfter('xxxxxxxx');
  quality.retain(() => false);
  quality.add(2, 0);
  expect(quality.fault).toBeNull();
});

it('ends a fault when the faulty speaker leaves, so that no recovery follows', () => {
  const quality = qualityAfter('x.x.xxx.x');
  quality.retain((speaker) => speaker !== 0);
  expect(quality.fault).toBeNull();
});

it('does not combine the stalls before and after a time in which all were muted', () => {
  const quality = qualityAfter('xxxx.');
  quality.retain(() => false);
  quality.add(0, BAD);
  expect(quality.fault).toBeNull();
});
