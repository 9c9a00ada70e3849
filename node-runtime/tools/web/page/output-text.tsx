// A box with a job's output. It follows the end, unless the user has scrolled up.
import Anser from 'anser';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { readableOutput, STYLE_CODES } from '../../../common/display/readable-output.ts';

export function OutputText({ label, text }: { readonly label: string; readonly text: string | undefined }) {
  const box = useRef<HTMLPreElement>(null);
  const isAtEnd = useRef(true);
  const pieces = useMemo(() => styledPieces(text ?? ''), [text]);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [text]);
  const onScroll = () => {
    const { scrollTop = 0, clientHeight = 0, scrollHeight = 0 } = box.current ?? {};
    isAtEnd.current = scrollTop + clientHeight >= scrollHeight - 4;
  };
  return (
    <pre ref={box} class="output" role="region" aria-label={label} tabIndex={0} onScroll={onScroll}>
      {pieces}
    </pre>
  );
}

/** Only the hue of a colour is kept, so that it is readable in both themes. */
function styledPieces(text: string) {
  // Anser knows only semicolons between the parts of a colour.
  const readable = readableOutput(text).replace(STYLE_CODES, (code) => code.replace(/:+/g, ';'));
  return Anser.ansiToJson(readable, { remove_empty: true }).map(({ content, fg, decorations }, at) => (
    <span
      key={at}
      class={fg ? 'coloured' : undefined}
      style={{ '--hue': fg && `rgb(${fg})`, fontWeight: decorations.includes('bold') ? 'bold' : undefined }}
    >
      {content}
    </span>
  ));
}
