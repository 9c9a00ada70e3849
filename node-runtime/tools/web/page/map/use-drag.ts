// Lets a mouse, pen or finger drag a job's dot onto a member.
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { distance, type Point } from './layout.ts';

/** A press that moves less than this many pixels is a click. */
const MIN_DRAG_DISTANCE = 5;

/** A drag in progress. The point is the pointer's position in the window. */
export interface Drag extends Point {
  readonly pid: number;
  /** The id of the member under the pointer. */
  readonly over: string | undefined;
}

interface DragHandlers {
  /** Undefined disables dragging. */
  readonly onDrop: ((pid: number, member: string) => void) | undefined;
  onClick(pid: number): void;
}

/** Returns the PID of the job whose dot an event happened on. */
export function pidAt({ target }: Event): number | undefined {
  const pid = (target as HTMLElement).dataset['pid'];
  return pid === undefined ? undefined : Number(pid);
}

/** Returns the current drag. Escape cancels it. */
export function useDrag(area: RefObject<HTMLElement | null>, handlers: DragHandlers): Drag | undefined {
  const [drag, setDrag] = useState<Drag>();
  const latest = useRef(handlers);
  latest.current = handlers;
  useLayoutEffect(() => {
    const stop = new AbortController();
    const options = { signal: stop.signal };
    let press: (Point & { readonly pid: number }) | undefined;
    let hasDragged = false;
    const end = () => {
      press = undefined;
      setDrag(undefined);
    };
    const onDown = (event: PointerEvent) => {
      const pid = pidAt(event);
      hasDragged = false;
      if (pid !== undefined && event.button === 0 && latest.current.onDrop) press = { pid, x: event.x, y: event.y };
    };
    const onMove = (event: PointerEvent) => {
      if (press === undefined) return;
      hasDragged ||= distance(press, event) >= MIN_DRAG_DISTANCE;
      if (hasDragged) setDrag({ pid: press.pid, x: event.x, y: event.y, over: memberAt(event) });
    };
    const onUp = (event: PointerEvent) => {
      const member = press && hasDragged ? memberAt(event) : undefined;
      if (press !== undefined && member !== undefined) latest.current.onDrop?.(press.pid, member);
      end();
    };
    const onClick = (event: MouseEvent) => {
      const pid = pidAt(event);
      // A click from the keyboard has the detail 0.
      if (pid !== undefined && (!hasDragged || event.detail === 0)) latest.current.onClick(pid);
    };
    area.current?.addEventListener('pointerdown', onDown, options);
    area.current?.addEventListener('click', onClick, options);
    addEventListener('pointermove', onMove, options);
    addEventListener('pointerup', onUp, options);
    addEventListener('pointercancel', end, options);
    addEventListener('keydown', ({ key }) => key === 'Escape' && end(), options);
    return () => stop.abort();
  }, []);
  return drag;
}

function memberAt({ x, y }: Point): string | undefined {
  return (
    document
      .elementsFromPoint(x, y)
      .find((element) => element.matches('[data-member]'))
      ?.getAttribute('data-member') ?? undefined
  );
}
