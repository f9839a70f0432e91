// Tests the four transaction state machines and the call layer above them against transcripts (test/golden/sip), on a
// manual clock. The transcripts show what is sent, reported, counted and discarded, and when.

import { callStories } from '../../../../support/sip/sipstack-call-stories.ts';
import { dialogStories } from '../../../../support/sip/sipstack-dialog-stories.ts';
import { testTranscripts } from '../../../../support/sip/sipstack-golden.ts';
import { clientInvite, clientOther, serverInvite, serverOther } from '../../../../support/sip/sipstack-stories.ts';
import { transferStories } from '../../../../support/sip/sipstack-transfer-stories.ts';

testTranscripts('transfer', transferStories);
testTranscripts('client-invite', clientInvite);
testTranscripts('client-other', clientOther);
testTranscripts('server-invite', serverInvite);
testTranscripts('server-other', serverOther);
for (const [file, transcripts] of Object.entries({ ...callStories, ...dialogStories })) testTranscripts(file, transcripts);
