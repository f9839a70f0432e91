// Draws the sections and blocks of a result (node/results/present/view/sections.ts).

import type { ComponentChildren } from 'preact';
import type { Block } from '../../../../results/present/view/blocks.ts';
import type { Section } from '../../../../results/present/view/sections.ts';
import { Card, Folded, UntrustedText } from '../components/components.tsx';
import { TableView } from '../components/grid.tsx';
import { displayText } from '../state/text.ts';

const INITIAL_ROWS = 12;
const TEXT_LENGTH_MAX = 1200;

function BlockView({ block, caption }: { block: Block; caption: string }) {
  if (block.kind === 'table') return <TableView caption={caption} table={block.table} initialRows={INITIAL_ROWS} />;
  if (block.kind === 'code') return <pre class="scroll">{block.lines.map((line) => displayText(line, TEXT_LENGTH_MAX)).join('\n')}</pre>;
  if (block.kind === 'text')
    return (
      <p class={block.tone}>
        {block.label && <strong>{displayText(block.label)} </strong>}
        <UntrustedText text={block.text} max={TEXT_LENGTH_MAX} />
      </p>
    );
  return (
    <Folded label={displayText(block.title)}>
      <Blocks blocks={block.blocks} caption={`${caption}, in detail`} />
    </Folded>
  );
}

/** `caption` names the tables for screen readers. */
export function Blocks({ blocks, caption = '' }: { blocks: readonly Block[]; caption?: string }) {
  return (
    <>
      {blocks.map((block, index) => (
        // The blocks of a finished run never change, so the index is a safe key.
        <BlockView key={index} block={block} caption={caption} />
      ))}
    </>
  );
}

/** Draws nothing for a section without blocks. `children` follow the blocks. */
export function SectionView({ section, children }: { section: Section; children?: ComponentChildren }) {
  const { id, title, note, blocks, place } = section;
  if (blocks.length === 0) return null;
  const remark = note && <span class="dim">{displayText(note)}</span>;
  const content = <Blocks blocks={blocks} caption={title} />;
  return place === 'detail' ? (
    <details class="card detail" id={`run-${id}`}>
      <summary>
        <strong>{title}</strong> {remark}
      </summary>
      {content}
      {children}
    </details>
  ) : (
    <Card title={title} id={`run-${id}`} aside={remark}>
      {content}
      {children}
    </Card>
  );
}
