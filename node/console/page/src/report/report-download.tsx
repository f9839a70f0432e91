// The button that downloads the HTML report of a finished run. The server builds the report on request, so the button
// shows progress, and the reason if the server cannot build it.

import { useState } from 'preact/hooks';
import { ErrorNotice } from '../components/components.tsx';
import { api } from '../state/api.ts';

function save(content: Blob, fileName: string): void {
  const link = Object.assign(document.createElement('a'), { href: URL.createObjectURL(content), download: fileName });
  link.click();
  URL.revokeObjectURL(link.href);
}

/** `id` names a run of the list; null means the watched run. */
export function ReportDownload({ id, runId }: { id: string | null; runId: string }) {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const download = async (): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    setError(null);
    await api.reportHtml(id).then((content) => save(content, `report-${runId}.html`), setError);
    setBusy(false);
  };
  return (
    <div class="download">
      <button type="button" aria-busy={isBusy} onClick={() => void download()}>
        {isBusy ? 'Building the report…' : 'Download HTML report'}
      </button>
      {error !== null && <ErrorNotice error={error} />}
    </div>
  );
}
