// Tests the page model: it shows one run at a time, whatever the order of the live messages.

import { beforeEach, describe, expect, it } from 'vitest';
import { currentAnnotations, history } from '../../../../node/console/page/src/state/charted-run.ts';
import { applyMessage, currentModel, leaveRun, onConnected, updateModel } from '../../../../node/console/page/src/state/model.ts';
import { footerTextOf, initialViewOf, runStatusOf, titleOf } from '../../../../node/console/page/src/state/run-status.ts';
import type { LiveMessage, LiveState, SessionView } from '../../../../node/console/protocol.ts';
import { createDemoFeed } from '../../../support/console-demo/feed.ts';

const feed = createDemoFeed({ seed: 1, nodes: 3, totalS: 60 });
const endedSummary = feed.report(60, 1000);
const state = (runId: string | null): LiveMessage => ({ type: 'state', state: { ...feed.state(30, 0, 1), runId } satisfies LiveState });
const forming = { type: 'away', message: 'the swarm is forming', heardWallMs: null, isOver: false, isForming: true } as const;

beforeEach(() => {
  applyMessage(forming);
  updateModel({ connection: { is: 'connecting' } });
  applyMessage({ type: 'events', isWhole: true, events: feed.events(60) });
  applyMessage(feed.timeline(0, 60, true));
  applyMessage({ type: 'report', summary: endedSummary, isOneMachine: false });
});

const modelContents = (): unknown[] => {
  const { report, events } = currentModel();
  return [report, events.length, history.length, currentAnnotations().length];
};

describe('a forming run', () => {
  it('clears the previous run as soon as it is started', () => {
    expect(modelContents()).toEqual([endedSummary, expect.any(Number), 60, expect.any(Number)]);
    applyMessage(forming);
    expect(modelContents()).toEqual([null, 0, 0, 0]);
    expect(currentModel().live).toBe(null);
  });

  it('clears the previous run on its first state, and keeps its data when it gets an ID', () => {
    applyMessage(state(null));
    expect(modelContents()).toEqual([null, 0, 0, 0]);
    applyMessage(feed.timeline(0, 2, true));
    applyMessage(state('r2'));
    expect(history.length).toBe(2);
  });
});

it('remembers a run that was replaced while in progress, until the user switches runs', () => {
  const replacedRunId = () => currentModel().replacedRun?.runId ?? null;
  applyMessage(state('r2'));
  expect(replacedRunId(), 'the previous run had ended').toBe(null);
  applyMessage(forming);
  applyMessage(forming);
  applyMessage(state(null));
  applyMessage(state('r3'));
  expect(replacedRunId()).toBe('r2');
  leaveRun();
  applyMessage(state('r2'));
  expect(replacedRunId()).toBe(null);
});

it('keeps its data while the swarm is unreachable', () => {
  applyMessage({ ...forming, isForming: false });
  expect(currentModel().report).toBe(endedSummary);
});

it('replaces all data when a restarted console sends the report of another run', () => {
  const other = { ...endedSummary, run: { ...endedSummary.run, runId: 'r9' } };
  const report = { type: 'report', summary: other, isOneMachine: false } as const;
  applyMessage(state(endedSummary.run.runId));
  onConnected();
  applyMessage(report);
  expect(modelContents()).toEqual([other, 0, 0, expect.any(Number)]);
  expect(currentModel().live).toBe(null);
  applyMessage(state(endedSummary.run.runId));
  onConnected();
  applyMessage(feed.timeline(0, 7, true));
  applyMessage(report);
  expect(modelContents(), 'its timeline arrived before the report').toEqual([other, 0, 7, expect.any(Number)]);
  applyMessage({ ...report, summary: { ...endedSummary, run: { ...endedSummary.run, runId: 'r10' } } });
  expect(history.length, 'the timeline is not kept for a third run').toBe(0);
});

it("prefers the swarm's report to a node's local report, in either order", () => {
  const localReport = { ...endedSummary, run: { ...endedSummary.run, madeAloneBy: 'node-1' } };
  applyMessage({ type: 'report', summary: localReport, isOneMachine: false });
  expect(currentModel().report).toBe(endedSummary);
  updateModel({ report: localReport });
  applyMessage({ type: 'report', summary: endedSummary, isOneMachine: false });
  expect(currentModel().report).toBe(endedSummary);
});

it('opens on Scoreboard if there is a run in any state, and otherwise on Catapult', () => {
  const initialView = () => initialViewOf(currentModel());
  expect(initialView()).toBe('live');
  applyMessage(forming);
  expect(initialView()).toBe('live');
  applyMessage({ ...forming, isForming: false });
  expect(initialView()).toBe('catapult');
  onConnected();
  expect(initialView(), 'no message has arrived yet').toBe(null);
});

it('shows the state and outcome of the run in the title', () => {
  const title = () => titleOf(currentModel());
  applyMessage(forming);
  expect(title()).toBe('forming · quilt-swarm');
  applyMessage(state(endedSummary.run.runId));
  expect(title()).toBe('running · quilt-swarm');
  applyMessage({ ...forming, isForming: false });
  expect(title()).toBe('swarm unreachable · quilt-swarm');
  applyMessage({ type: 'report', summary: endedSummary, isOneMachine: false });
  expect(title()).toBe('fail · quilt-swarm');
  applyMessage({
    type: 'report',
    summary: { ...endedSummary, run: { ...endedSummary.run, runId: 'r3' }, verdict: { ...endedSummary.verdict, exitCode: 105 } },
    isOneMachine: false,
  });
  expect(title()).toBe('stopped · quilt-swarm');
});

it('shows the open view in the title instead of the watched run', () => {
  updateModel({ viewingLabel: 'pass' });
  expect(titleOf(currentModel())).toBe('pass · quilt-swarm');
  updateModel({ viewingLabel: null });
  expect(titleOf(currentModel())).toBe('fail · quilt-swarm');
});

describe('the run status', () => {
  const session = { version: '1', mode: 'catapult', swarmId: null, canSteer: true } as unknown as SessionView;
  const statusText = (): string => {
    const model = { ...currentModel(), session };
    return `${runStatusOf(model)}: ${footerTextOf(model)}`;
  };

  it('is consistent in header, cards and footer', () => {
    expect(statusText(), 'a previous run, with nothing started').toBe(`over: run ${endedSummary.run.runId} · run over`);
    applyMessage(forming);
    expect(statusText()).toBe('forming: a swarm is forming');
    applyMessage({ ...forming, isForming: false });
    expect(statusText()).toBe('none: no swarm');
    applyMessage(state('r2'));
    expect(statusText()).toBe('live: run r2');
    const { live } = currentModel();
    if (live !== null) updateModel({ live: { ...live, board: { ...live.board, phase: 'forming' } } });
    expect(statusText()).toBe('forming: a swarm is forming');
    applyMessage({ ...forming, isForming: false });
    expect(statusText()).toBe('away: run r2');
    applyMessage({ ...forming, isForming: false, isOver: true });
    expect(statusText()).toBe('over: run r2 · run over');
  });
});
