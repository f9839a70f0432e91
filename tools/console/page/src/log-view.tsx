// Shows the last lines of a node's log, polled every two seconds while the run is in progress. The lines stay visible
// if the node stops responding.

import { useEffect, useState } from 'preact/hooks';
import { words } from '../../../../node/base/shell-words.ts';
import type { NodeRow } from '../../protocol.ts';
import { api } from './api.ts';
import { every } from './browser.ts';
import { logLine } from './log-lines.ts';
import { usePanel } from './panel.ts';
import { Card, Command, Text, Trouble } from './parts.tsx';
import { shown } from './text.ts';

const ASK_MS = 2000;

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
    let isWanted = true;
    const ask = (): void => {
      api.log(node).then(
        (tail) => {
          if (!isWanted) return;
          setLines(tail.lines);
          setError(null);
        },
        (problem: unknown) => isWanted && setError(problem),
      );
    };
    ask();
    const stop = every(ASK_MS, ask);
    return () => {
      isWanted = false;
      stop();
    };
  }, [node, isOver]);
  const aside = (
    <button type="button" onClick={onClose}>
      Close
    </button>
  );
  return (
    <Card title={`Log of ${shown(name)}`} id="log" class="log" aside={aside}>
      {isOver && (
        <p class="dim">
          The run has ended, so the log is no longer updated.{' '}
          {lines === null ? 'No lines were received from this node' : 'These are the last lines received'}; the full log is node.log in the
          node's data folder.
        </p>
      )}
      {error !== null && !isOver && <Trouble error={error} />}
      {lines?.length === 0 && <p class="dim">The log is empty so far.</p>}
      {lines !== null && lines.length > 0 && (
        <ol class="log-lines scroll tall" tabIndex={0} aria-label={`Log of ${shown(name)}, newest first`}>
          {[...lines].reverse().map((line, index) => {
            const { time, level, message, rest } = logLine(line);
            return (
              <li key={lines.length - index} class={level}>
                <time>{time}</time>
                <span class="log-level">{level}</span>
                <span>
                  <Text text={message} max={400} /> {rest !== '' && <span class="dim">{<Text text={rest} max={300} />}</span>}
                </span>
              </li>
            );
          })}
        </ol>
      )}
      <Command command={words('quilt-swarm', 'logs', name, '-f')} />
    </Card>
  );
}
