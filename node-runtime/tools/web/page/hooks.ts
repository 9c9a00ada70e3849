// Small hooks and helpers that several views use.
import { Component, type ComponentType, type FunctionComponent, h, type RefObject } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { messageOf } from '../../../common/base/errors.ts';
import { get } from './api.ts';

export interface Fetched<T> {
  readonly data?: T;
  readonly error?: string;
}

/**
 * Fetches a path, and again when `version` changes or `everyMs` has passed. The previous answer stays until the next
 * one arrives, and an answer to an earlier path is dropped.
 */
export function useFetched<T>(path: string | undefined, everyMs?: number, version?: unknown): Fetched<T> {
  const [fetched, setFetched] = useState<Fetched<T>>({});
  useEffect(() => {
    let isCurrent = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async (from: string) => {
      const result = await get<T>(from).then(
        (data) => ({ data }),
        (error: unknown) => ({ error: messageOf(error) }),
      );
      if (!isCurrent) return;
      setFetched((before) => ('data' in result ? result : { ...before, ...result }));
      if (everyMs !== undefined) timer = setTimeout(() => void load(from), everyMs);
    };
    if (path !== undefined) void load(path);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [path, everyMs, version]);
  return fetched;
}

/** Returns the width of an element and the height of the window, in pixels. The width is 0 until it is measured. */
export function useSize(element: RefObject<HTMLElement | null>): readonly [width: number, windowHeight: number] {
  const [width, setWidth] = useState(0);
  const [height, setHeight] = useState(innerHeight);
  useLayoutEffect(() => {
    const measure = () => {
      setWidth(element.current?.clientWidth ?? 0);
      setHeight(innerHeight);
    };
    const observer = new ResizeObserver(measure);
    if (element.current !== null) observer.observe(element.current);
    addEventListener('resize', measure);
    measure();
    return () => {
      observer.disconnect();
      removeEventListener('resize', measure);
    };
  }, []);
  return [width, height];
}

/** Wraps a component so that it is rendered again only if `isSame` says that its properties changed. */
export function memo<P extends object>(
  inner: FunctionComponent<P>,
  isSame: (before: P, after: P) => boolean = haveSameValues,
): ComponentType<P> {
  return class extends Component<P> {
    override shouldComponentUpdate(next: P): boolean {
      return !isSame(this.props, next);
    }

    override render() {
      return h(inner, this.props as P);
    }
  };
}

/** Compares properties by their content. Functions and objects without public data count as equal. */
export function haveSameJson<P>(before: P, after: P): boolean {
  return JSON.stringify(before) === JSON.stringify(after);
}

function haveSameValues<P extends object>(before: P, after: P): boolean {
  for (const key in after) if (before[key] !== after[key]) return false;
  return true;
}
