// A box with a job's output. It follows the end, unless the user has scrolled up.
import { useLayoutEffect, useRef } from 'preact/hooks';

export function OutputText({ label, text }: { readonly label: string; readonly text: string | undefined }) {
  const box = useRef<HTMLPreElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [text]);
  const onScroll = () => {
    const { scrollTop = 0, clientHeight = 0, scrollHeight = 0 } = box.current ?? {};
    isAtEnd.current = scrollTop + clientHeight >= scrollHeight - 4;
  };
  return (
    <pre ref={box} class="output" role="region" aria-label={label} tabIndex={0} onScroll={onScroll}>
      {text}
    </pre>
  );
}
