// What hands do on the stream: a wheel and two fingers zoom, a drag moves, a drag on the times at the top selects,
// keys do the same. It knows pixels of the page, and leaves to `on` what they mean.

const still = 4; // pixels that a click may move

/**
 * handle listens on the scrolled element and its canvas until the returned function is called. `on` has
 * zoom(factor, x), move(dx), scroll(dy), select(x0, x1, done), point(x, y, touch), leave(), click(x, y, touch), key(name)
 * and areas: area(x, y) is 'times', 'names' or 'lanes'.
 */
export function handle(scroller, canvas, on) {
  const stop = new AbortController();
  const listen = (target, name, fn, options) => target.addEventListener(name, fn, { signal: stop.signal, ...options });
  const fingers = new Map(); // by pointer ID
  let drag = null;

  const place = (event) => {
    const box = canvas.getBoundingClientRect();
    return { x: event.clientX - box.left, y: event.clientY - box.top };
  };

  listen(canvas, 'wheel', (event) => {
    const { x, y } = place(event);
    const sideways = Math.abs(event.deltaX) > Math.abs(event.deltaY);
    if (!event.ctrlKey && !sideways && !event.shiftKey && on.area(x, y) === 'names') return; // the lanes scroll
    event.preventDefault();
    const unit = event.deltaMode === 1 ? 16 : event.deltaMode === 2 ? 400 : 1;
    if (sideways || event.shiftKey) on.move(-(sideways ? event.deltaX : event.deltaY) * unit);
    else on.zoom(Math.exp(Math.max(-60, Math.min(60, event.deltaY * unit)) * (event.ctrlKey ? 0.01 : 0.004)), x);
  }, { passive: false });

  listen(canvas, 'pointerdown', (event) => {
    if (event.button !== 0) return;
    const at = place(event);
    fingers.set(event.pointerId, at);
    canvas.setPointerCapture(event.pointerId);
    const selects = event.shiftKey || on.area(at.x, at.y) === 'times';
    drag = fingers.size === 1 ? { start: at, last: at, selects, moved: false } : { pinch: true, moved: true };
  });

  listen(canvas, 'pointermove', (event) => {
    const at = place(event);
    const touch = event.pointerType !== 'mouse';
    if (!fingers.has(event.pointerId)) {
      if (!touch) on.point(at.x, at.y);
      return;
    }
    if (drag?.pinch) pinch(event.pointerId, at);
    else if (drag) pull(at, touch);
    fingers.set(event.pointerId, at);
  });

  function pinch(id, at) {
    const before = [...fingers.values()];
    const after = [...fingers.entries()].map(([key, old]) => (key === id ? at : old));
    if (after.length !== 2) return;
    const apart = ([a, b]) => Math.max(Math.abs(a.x - b.x), 12);
    const middle = ([a, b]) => (a.x + b.x) / 2;
    on.move(middle(after) - middle(before));
    on.zoom(apart(before) / apart(after), middle(after));
  }

  function pull(at, touch) {
    if (!drag.moved && Math.hypot(at.x - drag.start.x, at.y - drag.start.y) < still) return;
    drag.moved = true;
    if (drag.selects) {
      on.select(drag.start.x, at.x, false);
    } else {
      on.move(at.x - drag.last.x);
      if (!touch) on.scroll(at.y - drag.last.y); // fingers scroll by themselves
    }
    drag.last = at;
  }

  const release = (event) => {
    if (!fingers.delete(event.pointerId)) return;
    const done = drag;
    drag = fingers.size ? { pinch: true, moved: true } : null;
    if (!done || done.pinch) return;
    const over = event.type === 'pointerup';
    if (done.moved && done.selects) on.select(done.start.x, done.last.x, true);
    else if (!done.moved && over) on.click(done.start.x, done.start.y, event.pointerType !== 'mouse');
  };
  listen(canvas, 'pointerup', release);
  listen(canvas, 'pointercancel', release);
  listen(canvas, 'pointerleave', () => { if (!fingers.size) on.leave(); });
  listen(scroller, 'keydown', (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (on.key(event.key)) event.preventDefault();
  });
  return () => stop.abort();
}
