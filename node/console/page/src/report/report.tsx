// The report of a run, built from summary.json. Like the HTML report, it has the story, the charts and then the sections.

import type { ComponentChildren } from 'preact';
import { keyMetrics } from '../../../../results/measure/sections/key-metrics.ts';
import { loadText, runTitle } from '../../../../results/present/view/load-text.ts';
import { OUTCOME_TONES, outcomeOf } from '../../../../results/present/view/outcome.ts';
import { placedSectionsOf, type Section } from '../../../../results/present/view/sections.ts';
import { storyOf } from '../../../../results/present/view/story.ts';
import type { Summary } from '../../../../results/schemas/summary-types.ts';
import type { RunRow } from '../../../protocol.ts';
import { Charts } from '../charts/charts.tsx';
import { Chip, type Tone, UntrustedText } from '../components/components.tsx';
import { ExamplesCard } from '../components/examples.tsx';
import { SmallCurve } from '../components/load-curve.tsx';
import { type ChartedRun, chartRun } from '../state/charted-run.ts';
import { tagTexts } from '../state/run-rows.ts';
import { displayText } from '../state/text.ts';
import { Blocks, SectionView } from './blocks.tsx';
import { KeyMetrics, TargetAddressList } from './key-metrics.tsx';
import { RequestPanel, requestPanelIds } from './requests.tsx';

export const outcomeTone: Readonly<Record<ReturnType<typeof outcomeOf<RunRow['verdict']>>, Tone>> = {
  ...OUTCOME_TONES,
  running: 'accent',
  unknown: 'calm',
};

const SENTENCE_LENGTH_MAX = 600;

function StoryCard({ summary, download }: { summary: Summary; download: ComponentChildren }) {
  const { run, verdict } = summary;
  const { alerts, result, causes, advice } = storyOf(summary);
  const outcome = outcomeOf(verdict);
  const facts = [
    `${runTitle(run)}: ${loadText(summary)}`,
    run.startedWallMs !== null && new Date(run.startedWallMs).toLocaleString(),
    `run ${run.runId}`,
    `exit code ${verdict.exitCode}`,
    run.madeAloneBy !== undefined && `measured by ${run.madeAloneBy} only`,
    ...tagTexts(run),
  ];
  return (
    <section class="card story">
      <Blocks blocks={alerts} />
      <p class="result">
        <Chip tone={outcomeTone[outcome]}>{outcome}</Chip> <UntrustedText text={result} max={SENTENCE_LENGTH_MAX} />
      </p>
      {causes.length > 0 && (
        <ul aria-label="Reasons">
          {causes.map((text) => (
            <li key={text}>
              <UntrustedText text={text} max={SENTENCE_LENGTH_MAX} />
            </li>
          ))}
        </ul>
      )}
      <Blocks blocks={advice} />
      <footer>
        <TargetAddressList addresses={run.targets} />
        <p class="dim">
          <UntrustedText text={facts.filter(Boolean).join(' · ')} max={SENTENCE_LENGTH_MAX} />
        </p>
        {download}
      </footer>
    </section>
  );
}

/** Shows a stored run, or the watched run after its end. */
export function EndedRun({ summary, run, download }: { summary: Summary; run: ChartedRun | null; download: ComponentChildren }) {
  if (run !== null) chartRun(run);
  const hasCharts = run !== null && run.history.length > 0;
  const { stepMs, active, planned } = summary.load.curve;
  const panelIds = requestPanelIds(summary);
  const { lead, body, detail } = placedSectionsOf(summary, panelIds);
  const draw = (section: Section) =>
    section.id === 'examples' ? (
      <ExamplesCard key={section.id} summary={summary} />
    ) : (
      <SectionView key={section.id} section={section}>
        {section.id === 'requests' && [...panelIds].map(([request, id]) => <RequestPanel key={id} id={id} request={request} />)}
      </SectionView>
    );
  return (
    <article class="report" aria-label={`Report of run ${displayText(summary.run.runId)}`}>
      <StoryCard summary={summary} download={download} />
      {lead.map(draw)}
      <Charts thresholds={summary.thresholds} hasData={hasCharts}>
        <div class="card">
          <KeyMetrics metrics={keyMetrics(summary)} />
          {!hasCharts && (
            <>
              <SmallCurve
                label="Virtual users over the run"
                stepMs={stepMs}
                main={active}
                other={planned}
                mainName="active"
                otherName="planned"
              />
              <p class="dim">No charts: this console cannot read the per-second metrics of this run.</p>
            </>
          )}
        </div>
        {body.map(draw)}
      </Charts>
      {detail.map(draw)}
    </article>
  );
}
