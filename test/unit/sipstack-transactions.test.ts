// Tests the four transaction state machines and the call layer above them against transcripts (test/golden/sip), on a
// manual clock. The transcripts show what is sent, reported, counted and discarded, and when.

import { callStories } from '../support/sipstack-call-stories.ts';
import { dialogStories } from '../support/sipstack-dialog-stories.ts';
import { itTells } from '../support/sipstack-golden.ts';
import { clientInvite, clientOther, serverInvite, serverOther } from '../support/sipstack-stories.ts';

itTells('client-invite', clientInvite);
itTells('client-other', clientOther);
itTells('server-invite', serverInvite);
itTells('server-other', serverOther);
for (const [file, stories] of Object.entries({ ...callStories, ...dialogStories })) itTells(file, stories);
