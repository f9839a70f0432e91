// Lazily loads the editor and the scenario schema, and mounts the editor.

import { useEffect, useRef, useState } from 'preact/hooks';
import { ErrorNotice } from '../components/components.tsx';
import { api } from '../state/api.ts';
import type { Editor } from './editor.ts';

export function LazyEditor({
  text,
  onChange,
  onReady,
}: {
  text: string;
  onChange: (text: string) => void;
  onReady: (editor: Editor | null) => void;
}) {
  const container = useRef<HTMLDivElement>(null);
  const [error, setError] = useState<unknown>(null);
  // Create one editor per file. From then on, the editor owns the text.
  useEffect(() => {
    let editor: Editor | null = null;
    let isMounted = true;
    const mount = async (): Promise<void> => {
      const [{ createEditor }, schema] = await Promise.all([import('./editor.ts'), api.schema()]);
      if (!isMounted || container.current === null) return;
      editor = createEditor(container.current, schema, onChange);
      editor.setText(text);
      onReady(editor);
    };
    mount().catch(setError);
    return () => {
      isMounted = false;
      onReady(null);
      editor?.destroy();
    };
  }, []);
  if (error !== null) return <ErrorNotice error={error} />;
  return (
    <>
      <div class="editor" ref={container} />
      <p class="dim keys">Tab leaves the editor; Ctrl ] indents, Ctrl Space shows completions.</p>
    </>
  );
}
