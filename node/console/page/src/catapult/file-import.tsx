// The file picker for imports, and the import results with the importer's notes.

import { useEffect, useRef } from 'preact/hooks';
import { FILE_BYTES_MAX } from '../../../limits.ts';
import { CommandLine, ErrorNotice, UntrustedText } from '../components/components.tsx';
import { displayText } from '../state/text.ts';
import type { ImportResult } from './upload-files.ts';

interface ChooseFileProps {
  readonly isBusy: boolean;
  readonly onFiles: (files: readonly File[]) => void;
}

export function ChooseFile({ isBusy, onFiles }: ChooseFileProps) {
  return (
    <div class="choose-file">
      <label>
        <span>Or from a file</span>
        <input
          type="file"
          multiple
          disabled={isBusy}
          onChange={({ currentTarget }) => {
            onFiles([...(currentTarget.files ?? [])]);
            // Allow the same file to be selected again.
            currentTarget.value = '';
          }}
        />
      </label>
      <p class="dim">
        A browser's recording (HAR), a curl command, SIPp XML, a scenario, or a table (CSV, XLSX). Up to {FILE_BYTES_MAX / 1024 ** 2} MB.
        You can also drop it anywhere here.
      </p>
    </div>
  );
}

export function ImportResults({ taken, onClose }: { taken: readonly ImportResult[]; onClose: () => void }) {
  const container = useRef<HTMLElement>(null);
  // Focus the results, so that they are read before a run is started.
  useEffect(() => container.current?.focus(), [taken]);
  return (
    <section ref={container} tabIndex={-1} class="notice calm taken" aria-label="Added files">
      <div role="status">
        {taken.map(({ name, added, error }, index) => (
          <div key={`${index} ${name}`}>
            {error !== null && (
              <>
                <p>{displayText(name, 80)} was not added.</p>
                <ErrorNotice error={error} />
              </>
            )}
            {added !== null && (
              <p>
                {added.files.includes(name)
                  ? `${displayText(name, 80)} was added.`
                  : `${displayText(name, 80)} was imported as ${displayText(added.files.join(', '))}.`}
                {added.notes.length > 0 && ' Notes:'}
              </p>
            )}
            {added !== null && added.notes.length > 0 && (
              <ul>
                {added.notes.map((note) => (
                  <li key={note}>
                    <UntrustedText text={note} max={300} />
                  </li>
                ))}
              </ul>
            )}
            {added?.command != null && added.notes.length > 0 && <CommandLine command={added.command} />}
          </div>
        ))}
      </div>
      <button type="button" class="small" onClick={onClose}>
        Close
      </button>
    </section>
  );
}
