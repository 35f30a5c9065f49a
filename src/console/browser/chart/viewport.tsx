/** The scrolling area around a chart, with controls to zoom it, fit it, and fill the window. */
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { fittingScale, initialScale, MAX_SCALE, type Size, zoomed } from './scale.ts';

interface Props {
  label: string;
  size: Size;
  /** Whether the whole chart is visible at first, even if its labels get small. */
  startsFitted: boolean;
  /** Whenever this changes, the chart scrolls to the state that matters most. */
  focus: unknown;
  /** Returns the content of the SVG element. */
  draw(): ComponentChildren;
}

export function Viewport(props: Props) {
  const [isFull, setFull] = useState(false);
  return (
    <>
      <ZoomArea {...props}>
        <button type="button" onClick={() => setFull(true)}>
          Full window
        </button>
      </ZoomArea>
      {isFull && <FullWindow {...props} onClose={() => setFull(false)} />}
    </>
  );
}

/** A modal dialog keeps the focus inside, closes on Escape, and then returns the focus. */
function FullWindow({ onClose, ...props }: Props & { onClose(): void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    dialog.current?.querySelector<HTMLElement>('.scroller')?.focus();
  }, []);
  return (
    <dialog ref={dialog} class="full-window" aria-label={props.label} onClose={onClose}>
      <h2>{props.label}</h2>
      <ZoomArea {...props}>
        <button type="button" onClick={() => dialog.current?.close()}>
          Close
        </button>
      </ZoomArea>
    </dialog>
  );
}

function ZoomArea(props: Props & { children: ComponentChildren }) {
  const { label, size, startsFitted, focus, draw, children } = props;
  const scroller = useRef<HTMLElement>(null);
  const room = useRoom(scroller);
  const [chosen, choose] = useState<number | 'fit' | undefined>(startsFitted ? 'fit' : undefined);
  const fitting = fittingScale(size, room);
  const scale = chosen === 'fit' ? fitting : (chosen ?? initialScale(size, room));
  const middle = useRef<readonly [number, number]>(undefined);
  const zoom = (steps: number) => {
    middle.current = scroller.current ? middleOf(scroller.current) : undefined;
    choose(zoomed(scale, steps, fitting));
  };
  // biome-ignore lint/correctness/useExhaustiveDependencies: the scale changes what can be scrolled
  useLayoutEffect(() => {
    if (scroller.current && middle.current) scrollToMiddle(scroller.current, middle.current);
    middle.current = undefined;
  }, [scale]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: they change what is drawn, and where
  useEffect(() => scrollToFocus(scroller.current), [size, focus, room.width > 0]);
  const keys: Readonly<Record<string, () => void>> = {
    '+': () => zoom(1),
    '=': () => zoom(1),
    '-': () => zoom(-1),
    '0': () => choose('fit'),
  };
  return (
    <>
      <div class="chart-tools">
        <button type="button" aria-label="Zoom out" title="Zoom out (-)" onClick={keys['-']}>
          −
        </button>
        <output aria-label="Zoom">{`${Math.round(scale * 100)}%`}</output>
        <button
          type="button"
          aria-label="Zoom in"
          title="Zoom in (+)"
          aria-disabled={scale >= MAX_SCALE}
          onClick={keys['+']}
        >
          +
        </button>
        <button
          type="button"
          title="Show the whole chart (0)"
          aria-pressed={chosen === 'fit'}
          onClick={() => choose(chosen === 'fit' ? undefined : 'fit')}
        >
          Fit
        </button>
        {children}
      </div>
      <section
        ref={scroller}
        class="scroller"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: arrow keys scroll only a focused element
        tabIndex={0}
        aria-label={label}
        // With Ctrl or Cmd, the same keys zoom the whole page.
        onKeyDown={({ key, ctrlKey, metaKey }) => ctrlKey || metaKey || keys[key]?.()}
      >
        {/* biome-ignore lint/a11y/noSvgWithoutTitle: the region has the name, and a title is a tooltip */}
        <svg
          class="drawing"
          viewBox={`0 0 ${size.width} ${size.height}`}
          width={Math.floor(size.width * scale)}
          height={Math.floor(size.height * scale)}
        >
          {draw()}
        </svg>
      </section>
    </>
  );
}

/** The size that a chart can have without scrolling. It is 0 until the first layout. */
function useRoom(scroller: { readonly current: HTMLElement | null }): Size {
  const [room, setRoom] = useState<Size>({ width: 0, height: 0 });
  useLayoutEffect(() => {
    const element = scroller.current;
    if (!element) return;
    const measure = () => {
      const style = getComputedStyle(element);
      const px = (value: string) => Number.parseFloat(value) || 0;
      // Space for the scroll bar is always reserved, so zooming cannot change the available size.
      const outerHeight = px(style.maxHeight) || innerHeight;
      const width = element.clientWidth - px(style.paddingLeft) - px(style.paddingRight);
      const height =
        outerHeight - px(style.paddingTop) - px(style.paddingBottom) - element.clientTop;
      setRoom((last) =>
        last.width === width && last.height === height ? last : { width, height },
      );
    };
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    addEventListener('resize', measure);
    measure();
    return () => {
      observer.disconnect();
      removeEventListener('resize', measure);
    };
  }, [scroller]);
  return room;
}

/** The middle of the visible part, as fractions of the whole content. */
function middleOf(area: HTMLElement): readonly [number, number] {
  return [
    (area.scrollLeft + area.clientWidth / 2) / area.scrollWidth,
    (area.scrollTop + area.clientHeight / 2) / area.scrollHeight,
  ];
}

function scrollToMiddle(area: HTMLElement, [x, y]: readonly [number, number]): void {
  area.scrollLeft = x * area.scrollWidth - area.clientWidth / 2;
  area.scrollTop = y * area.scrollHeight - area.clientHeight / 2;
}

const FOCUSED = [
  '.leaf.marked',
  '.chosen',
  '.leaf.current',
  '.leaf.halted',
  '.leaf.blocked',
  '.stuck',
  '.leaf.occupied',
];

function scrollToFocus(area: HTMLElement | null): void {
  const target = FOCUSED.map((selector) => area?.querySelector(selector)).find(Boolean);
  if (!area || !target) return;
  const [outer, inner] = [area.getBoundingClientRect(), target.getBoundingClientRect()];
  if (inner.left < outer.left || inner.right > outer.right) {
    area.scrollLeft += inner.left - outer.left - (outer.width - inner.width) / 2;
  }
  if (inner.top < outer.top || inner.bottom > outer.bottom) {
    area.scrollTop += inner.top - outer.top - (outer.height - inner.height) / 2;
  }
}
