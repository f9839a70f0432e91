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
    const listeners = [
      ['dragenter', onDragOver],
      ['dragover', onDragOver],
      ['dragleave', onDragLeave],
      ['drop', onDrop],
    ] as const;
    // Capture the events before the editor receives them.
    for (const [name, listener] of listeners) addEventListener(name, listener, { capture: true });
    return () => {
      for (const [name, listener] of listeners) removeEventListener(name, listener, { capture: true });
    };
  }, []);
  return isDraggingOver;
}
