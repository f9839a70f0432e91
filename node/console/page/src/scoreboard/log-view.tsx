// Shows the last lines of a node's log, polled every two seconds while the run is in progress. The lines stay visible
// if the node stops responding.

import { useEffect, useState } from 'preact/hooks';
import { shellJoin } from '../../../../base/shell-quote.ts';
import type { NodeRow } from '../../../protocol.ts';
import { Card, CommandLine, ErrorNotice, UntrustedText } from '../components/components.tsx';
import { usePanel } from '../components/panel.ts';
import { api } from '../state/api.ts';
import { every } from '../state/browser.ts';
import { displayText } from '../state/text.ts';
import { parseLogLine } from './log-lines.ts';

const POLL_MS = 2000;

export function LogView({ node: { node, name }, isOver, onClose }: { node: NodeRow; isOver: boolean; onClose: () => void }) {
  usePanel('log', node, onClose);
  const [lines, setLines] = useState<readonly string[] | null>(null);
  const [error, setError] = useState<unknown>(null);
  useEffect(() => {
    setLines(null);
    setError(null);
  }, [node]);
  useEffect(() => {
    if (isOver) return;
    let isCurrent = true;
    const poll = (): void => {
      api.log(node).then(
        (tail) => {
          if (!isCurrent) return;
          setLines(tail.lines);
          setError(null);
        },
        (problem: unknown) => isCurrent && setError(problem),
      );
    };
    poll();
    const stop = every(POLL_MS, poll);
    return () => {
      isCurrent = false;
      stop();
    };
  }, [node, isOver]);
  const aside = (
    <button type="button" onClick={onClose}>
      Close
    </button>
  );
  return (
    <Card title={`Log of ${displayText(name)}`} id="log" class="log" aside={aside}>
      {isOver && (
        <p class="dim">
          The run has ended, so the log is no longer updated.{' '}
          {lines === null ? 'No lines were received from this node' : 'These are the last lines received'}; the full log is node.log in the
          node's data folder.
        </p>
      )}
      {error !== null && !isOver && <ErrorNotice error={error} />}
      {lines?.length === 0 && <p class="dim">The log is empty so far.</p>}
      {lines !== null && lines.length > 0 && (
        <ol class="log-lines scroll tall" tabIndex={0} aria-label={`Log of ${displayText(name)}, newest first`}>
          {[...lines].reverse().map((line, index) => {
            const { time, level, message, rest } = parseLogLine(line);
            return (
              <li key={lines.length - index} class={level}>
                <time>{time}</time>
                <span class="log-level">{level}</span>
                <span>
                  <UntrustedText text={message} max={400} />{' '}
                  {rest !== '' && <span class="dim">{<UntrustedText text={rest} max={300} />}</span>}
                </span>
              </li>
            );
          })}
        </ol>
      )}
      <CommandLine command={shellJoin('quilt-swarm', 'logs', name, '-f')} />
    </Card>
  );
}
