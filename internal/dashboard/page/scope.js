// The stream's canvas: which stretch of time it shows, the answer that it draws, and when it draws.

import { effect, signal, untracked } from './ui.js';
import { painted } from './colors.js';
import { get, live, peerNames, recorded } from './data.js';
import { known } from './format.js';
import { handle } from './hands.js';
import { Inks } from './ink.js';
import { arrange, barAt, laneAt, layout } from './lanes.js';
import { draw } from './paint.js';
import { Pixels } from './pixels.js';
import { drawTimes, head } from './times.js';
import { shift, within, zoom } from './span.js';

// How often it asks, in milliseconds: a long stretch changes slowly, and peers have other work than to answer.
const often = 1000, unused = 3000, seldom = 5000, share = 40; // of which asking is one part

const widest = 10_000; // columns that a peer answers with

const calm = matchMedia('(prefers-reduced-motion: reduce)');

// flows reports whether the picture moves all the time. On a page that nobody uses it moves when there is news.
const flows = () => !calm.matches && document.hasFocus();
const signs = { SUSPECTED: '?', UNREACHABLE: '✕', DEAD: '✕', EXPELLED: '✕', LEFT: '–', DRAINING: '↓' };

/** Scope is one canvas. Its signals are for the view around it; they change with answers, not with frames. */
export class Scope {
  follows = signal(true);
  shown = signal(null); // the stretch of time, once somebody rests on it or an answer comes
  answer = signal(null); // of api/stream
  scene = signal(null); // what arrange made of it
  under = signal(null); // what is below the pointer: { x, y, bar, group, lane }
  chosen = signal(null); // names of functions, or null for all
  problem = signal('');

  constructor({ job = '', from = 0, to = 0, open }) {
    this.job = job;
    this.open = open; // called with a task's ID
    this.length = to > from ? to - from : 60_000;
    this.to = to > from ? to : 0; // the end of the stretch unless it follows
    this.follows.value = !this.to;
    this.ahead = 0; // of the peer's clock before ours
    this.every = often;
    this.first = 0;
    this.selected = null;
  }

  /** now is the present by the clock of the peer that answers; in a report, the end of what was recorded. */
  now() {
    return recorded ? Date.parse(this.answer.peek()?.to ?? 0) : Date.now() + this.ahead;
  }

  /** last is where it follows: a little behind the present, so that what it shows has been told. */
  last() {
    return recorded ? this.now() : this.now() - 1.5 * this.every;
  }

  /** stretch is what the canvas shows at this moment. */
  stretch() {
    const to = this.follows.peek() ? this.last() : this.to;
    return { from: to - this.length, to };
  }

  /** show goes to a stretch of time. One that reaches the present follows it. */
  show(stretch, follow = false) {
    const last = this.last();
    const { from, to } = within(stretch, Math.min(this.first || stretch.from, last - 1000), last);
    this.length = to - from;
    this.to = to;
    this.follows.value = !recorded && (follow || to >= last);
    this.under.value = null;
    this.change();
    clearTimeout(this.rest);
    this.rest = setTimeout(() => {
      this.shown.value = this.stretch();
      this.ask();
    }, 120);
  }

  /** begin goes to the time of a job that is over, unless the reader has chosen some. */
  begin({ start_time: start, end_time: end }) {
    if (this.began || recorded) return;
    this.began = true;
    if (!this.follows.peek() || !known(end)) return;
    const from = Date.parse(start), to = Math.max(Date.parse(end), from + 100);
    this.first = Math.min(this.first || from, from);
    this.show(zoom({ from, to }, 1.05, (from + to) / 2));
  }

  /** attach begins to draw, and returns what ends it. */
  attach(scroller, canvas, spacer) {
    Object.assign(this, { scroller, canvas, spacer, context: canvas.getContext('2d', { alpha: false }) });
    const size = new ResizeObserver(() => this.resize());
    size.observe(scroller);
    size.observe(document.documentElement);
    const again = () => this.change();
    scroller.addEventListener('scroll', again, { passive: true });
    const back = () => this.ask();
    addEventListener('focus', back);
    const letGo = handle(scroller, canvas, this.hands());
    const stops = [
      effect(() => {
        painted.value;
        this.inks = null;
        this.change();
      }),
      effect(() => {
        this.chosen.value;
        this.under.value;
        this.change();
      }),
      effect(() => {
        const row = live.jobs.value?.rows.find((j) => j.job_id === this.job);
        if (row) untracked(() => this.begin(row));
      }),
      effect(() => {
        const { nodes, time } = live.status.value ?? {};
        const peers = nodes?.rows ?? [];
        const ahead = Date.parse(time) - Date.now(); // it may be told some seconds late
        if (this.job && Math.abs(ahead) > 15_000) this.ahead = ahead;
        this.states = new Map(peers.filter((p) => signs[p.state]).map((p) => [p.peer_id, signs[p.state]]));
        if (this.answer.value) untracked(() => this.arrange());
      }),
    ];
    this.resize();
    this.ask();
    return () => {
      this.over = true;
      for (const stop of [...stops, letGo]) stop();
      size.disconnect();
      removeEventListener('focus', back);
      this.asking?.abort();
      for (const timer of [this.rest, this.next]) clearTimeout(timer);
      cancelAnimationFrame(this.frame);
    };
  }

  resize() {
    this.ratio = Math.min(devicePixelRatio || 1, 3);
    this.width = this.scroller.clientWidth;
    this.height = this.scroller.clientHeight;
    this.gutter = this.width < 600 ? 64 : 132;
    this.canvas.width = Math.round(this.width * this.ratio);
    this.canvas.height = Math.round(this.height * this.ratio);
    this.canvas.style.height = `${this.height}px`;
    this.pixels = new Pixels(this.canvas.width, this.canvas.height);
    this.place();
    this.paint(); // at once: a canvas is empty after it changed its size
  }

  // ask fetches what is shown, with a quarter more at each side to move into.
  async ask() {
    clearTimeout(this.next);
    this.asking?.abort();
    if (this.over) return;
    if (document.hidden) {
      document.addEventListener('visibilitychange', () => this.ask(), { once: true });
      return;
    }
    const stop = this.asking = new AbortController();
    const began = Date.now();
    try {
      this.take(await this.fetch(stop.signal), began);
      this.problem.value = '';
    } catch (err) {
      if (stop.signal.aborted) return;
      this.problem.value = err.message;
    }
    const every = Math.min(Math.max(flows() ? often : unused, this.length / 100, share * (Date.now() - began)), seldom);
    if (every > this.every || every < this.every / 3) this.every = every; // each change makes the picture jump
    const past = !this.follows.peek() && this.to + this.length / 4 < this.now() - 60_000; // it does not change any more
    if (!recorded && !past) this.next = setTimeout(() => this.ask(), this.every);
  }

  fetch(signal) {
    if (recorded) return get('api/stream');
    const query = new URLSearchParams();
    if (this.job) query.set('job', this.job);
    const { from, to } = this.stretch();
    const margin = this.length / 4;
    const wide = (this.canvas.width - this.gutter * this.ratio) / this.length; // pixels for a millisecond
    if (this.answer.peek() || !this.follows.peek()) query.set('from', Math.floor(from - margin));
    if (!this.follows.peek()) query.set('to', Math.ceil(to + margin));
    const length = this.follows.peek() ? this.length + margin + 1.5 * this.every : this.length + 2 * margin;
    query.set('width', Math.min(Math.max(100, Math.round(length * wide)), widest));
    return get(`api/stream?${query}`, { signal });
  }

  take(answer, began) {
    this.answer.value = answer;
    // The answer about a job that ended long ago is of its own time: it does not tell the present.
    const ahead = Date.parse(answer.to) - (began + Date.now()) / 2;
    if (!this.job && this.follows.peek() && Math.abs(ahead - this.ahead) > 250) this.ahead = ahead;
    if (answer.first) this.first = Date.parse(answer.first);
    if (recorded && !this.to) {
      this.to = Date.parse(answer.to);
      this.length = this.to - Date.parse(answer.from);
      this.follows.value = false;
    }
    this.arrange();
    this.shown.value = this.stretch();
  }

  arrange() {
    const alive = (live.status.peek()?.nodes.rows ?? []).filter((p) => p.alive).map((p) => p.peer_id);
    const ids = new Set([...this.answer.peek().lanes?.map((lane) => lane.peer_id) ?? [], ...alive]);
    const names = peerNames.peek();
    const peers = [...ids].map((id) => ({ id, name: names.get(id) ?? `…${id.slice(-5)}` }));
    peers.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    this.scene.value = arrange(this.answer.peek(), peers);
    this.place();
    this.change();
  }

  // place puts the lanes where they belong, and gives the scrolled element its length.
  place() {
    const scene = this.scene.peek();
    if (!scene) return;
    const above = this.scroller.getBoundingClientRect().top + scrollY;
    const room = Math.max(innerHeight - above - 20, 260);
    this.lanes = layout(scene.groups, room - head);
    const all = this.lanes.height + head;
    this.scroller.style.height = `${Math.min(room, all)}px`;
    this.spacer.style.height = `${Math.max(0, all - room)}px`;
  }

  /** change has the canvas drawn with the next frame. */
  change() {
    this.changed = true;
    if (!this.over && !this.frame) this.frame = requestAnimationFrame(() => this.tick());
  }

  tick() {
    this.frame = 0;
    const { to } = this.stretch();
    const moved = Math.abs(to - this.drawn) * (this.width - this.gutter) / this.length;
    if (this.changed || moved >= 1) this.paint();
    if (this.follows.peek() && flows()) this.frame = requestAnimationFrame(() => this.tick());
  }

  paint() {
    const scene = this.scene.peek();
    if (!this.width || !scene) return;
    this.inks ??= new Inks();
    const stretch = this.stretch();
    this.changed = false;
    this.drawn = stretch.to;
    const { ratio } = this;
    const view = {
      ...stretch, ratio, width: this.canvas.width, height: this.canvas.height, gutter: Math.round(this.gutter * ratio),
      top: this.scroller.scrollTop - head, place: this.lanes, chosen: this.chosen.peek(), hover: this.under.peek()?.bar,
      now: this.now(), first: this.first, states: this.states, selected: this.selected,
    };
    draw(this.context, this.pixels, scene, this.inks, view);
    drawTimes(this.context, this.inks, view);
  }

  /** at is the moment at a place on the canvas. */
  at(x) {
    const { from } = this.stretch();
    return from + (x - this.gutter) * this.length / (this.width - this.gutter);
  }

  /** closer zooms around the middle, or the present if it follows. */
  closer(factor) {
    const stretch = this.stretch();
    const follows = this.follows.peek();
    this.show(zoom(stretch, factor, follows ? stretch.to : (stretch.from + stretch.to) / 2), follows);
  }

  /** move goes on or back by a share of what is seen. */
  move(share) {
    this.show(shift(this.stretch(), this.length * share));
  }

  find(x, y, reach) {
    const scene = this.scene.peek();
    if (!scene || y < head || x < this.gutter) return null;
    const found = laneAt(scene.groups, this.lanes, y - head + this.scroller.scrollTop);
    if (!found?.lane) return null;
    const at = this.at(x);
    const slack = reach * this.length / (this.width - this.gutter);
    const bar = barAt(found.lane.runs, at, slack);
    return bar && { x, y, bar, inside: barAt(found.lane.inside, at, 0), ...found };
  }

  hands() {
    const keys = {
      ArrowLeft: () => this.move(-0.2), ArrowRight: () => this.move(0.2),
      '+': () => this.closer(0.6), '=': () => this.closer(0.6), '-': () => this.closer(1 / 0.6),
      Home: () => this.first && this.show({ from: this.first, to: this.first + this.length }),
      End: () => this.show(this.stretch(), true),
    };
    return {
      area: (x, y) => (y < head ? 'times' : x < this.gutter ? 'names' : 'lanes'),
      zoom: (factor, x) => {
        const follows = this.follows.peek() && (factor > 1 || x > this.width - 40);
        const stretch = this.stretch();
        this.show(zoom(stretch, factor, follows ? stretch.to : this.at(Math.max(x, this.gutter))), follows);
      },
      move: (dx) => this.show(shift(this.stretch(), -dx * this.length / (this.width - this.gutter))),
      scroll: (dy) => { this.scroller.scrollTop -= dy; },
      select: (x0, x1, done) => {
        const [from, to] = [x0, x1].map((x) => this.at(Math.max(x, this.gutter))).sort((a, b) => a - b);
        this.selected = done ? null : { from, to };
        if (done) this.show({ from, to });
        this.change();
      },
      point: (x, y) => {
        const found = this.find(x, y, 3);
        if (found || this.under.peek()) this.under.value = found;
        this.canvas.style.cursor = y < head ? 'col-resize' : found ? 'pointer' : '';
      },
      leave: () => { this.under.value = null; },
      click: (x, y, touch) => {
        const found = this.find(x, y, touch ? 14 : 3);
        // A finger cannot hover: its first touch tells, and what it tells has a link.
        if (touch || !found) this.under.value = found;
        else this.enter(found.bar);
      },
      key: (name) => {
        keys[name]?.();
        return name in keys;
      },
    };
  }

  /** enter opens a bar's task; of several it goes closer, until they can be told apart. */
  enter(bar) {
    if (bar.t) {
      this.open(bar.t);
      return;
    }
    const origin = this.scene.peek().origin;
    const [from, to] = [origin + bar.s / 1000, origin + bar.e / 1000];
    this.show(zoom({ from, to: Math.max(to, from + 0.01) }, 6, (from + to) / 2));
  }
}
