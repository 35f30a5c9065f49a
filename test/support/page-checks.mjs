// Finds layout faults that a person would notice immediately. These functions run in the browser.

/**
 * Returns the labels that overlap, the texts that overflow their boxes, and how far anything
 * scrolls sideways.
 */
export function overlaps() {
  const boxOf = (element) => element?.getBoundingClientRect();
  const texts = (element) => element.textContent?.replace(/\s+/g, ' ').trim() ?? '';
  const boxes = [...document.querySelectorAll('.label rect, .state.leaf .box')].map((each) => ({
    ...{ box: each.getBoundingClientRect(), text: texts(each.parentElement ?? each) },
  }));
  const covered = boxes.flatMap(({ box: one, text }, index) =>
    boxes.slice(index + 1).flatMap(({ box: other, text: second }) => {
      const across = Math.min(one.right, other.right) - Math.max(one.left, other.left);
      const down = Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top);
      return across > 1 && down > 1 ? [`${text} / ${second}`] : [];
    }),
  );
  const cut = [...document.querySelectorAll('.label, .state.leaf')].filter((each) => {
    const room = boxOf(each.querySelector('rect.box, rect'));
    return [...each.querySelectorAll('text:not(:empty)')].some((text) => {
      const box = text.getBoundingClientRect();
      return !room || box.left < room.left - 1 || box.right > room.right + 1;
    });
  });
  const frames = [document.documentElement, ...document.querySelectorAll('.chart .scroller')];
  const sideways = Math.max(...frames.map((each) => each.scrollWidth - each.clientWidth));
  return { covered, cut: cut.map(texts), sideways };
}
