// The button that downloads the HTML report of a finished run. The server builds the report on request, so the button
// shows progress, and the reason if the server cannot build it.

import { ErrorNotice } from '../components/components.tsx';
import { api } from '../state/api.ts';
import { useAction } from '../state/loaded.ts';

function save(content: Blob, fileName: string): void {
  const link = Object.assign(document.createElement('a'), { href: URL.createObjectURL(content), download: fileName });
  link.click();
  URL.revokeObjectURL(link.href);
}

/** `id` names a run of the list; null means the watched run. */
export function ReportDownload({ id, runId }: { id: string | null; runId: string }) {
  const { run, isBusy, error } = useAction();
  const download = async (): Promise<void> => save(await api.reportHtml(id), `report-${runId}.html`);
  return (
    <div class="download">
      <button type="button" aria-busy={isBusy} onClick={() => !isBusy && run(download)}>
        {isBusy ? 'Building the report…' : 'Download HTML report'}
      </button>
      <ErrorNotice error={error} />
    </div>
  );
}
