// Handles files dragged onto the page. It prevents the browser from opening a dropped file and the editor from
// inserting it as text.

import { useEffect, useRef, useState } from 'preact/hooks';

const hasFiles = (event: DragEvent): boolean => event.dataTransfer?.types.includes('Files') === true;

/** Returns true while files are dragged over the page. With a null `onFiles`, drops are ignored. */
export function useFileDrop(onFiles: ((files: readonly File[]) => void) | null): boolean {
  const [isDraggingOver, setDraggingOver] = useState(false);
  const latestOnFiles = useRef(onFiles);
  latestOnFiles.current = onFiles;
  useEffect(() => {
    const onDragOver = (event: DragEvent): void => {
      if (!hasFiles(event)) return;
      event.preventDefault();
      event.stopPropagation();
      setDraggingOver(latestOnFiles.current !== null);
    };
    const onDragLeave = (event: DragEvent): void => {
      // The pointer left the window, not just an element.
      if (event.relatedTarget === null) setDraggingOver(false);
    };
    const onDrop = (event: DragEvent): void => {
      if (!hasFiles(event)) return;
      event.preventDefault();
      event.stopPropagation();
      setDraggingOver(false);
      latestOnFiles.current?.([...(event.dataTransfer?.files ?? [])]);
    };
    const listening = new AbortController();
    // Capture the events before the editor receives them.
    const options = { capture: true, signal: listening.signal };
    addEventListener('dragenter', onDragOver, options);
    addEventListener('dragover', onDragOver, options);
    addEventListener('dragleave', onDragLeave, options);
    addEventListener('drop', onDrop, options);
    return () => listening.abort();
  }, []);
  return isDraggingOver;
}
