// The colours that the stream is drawn with, made from those of the style sheet.

import { hue, hues, paint } from './colors.js';
import { word } from './pixels.js';

const shades = 8; // of a colour, for bars that stand for several tasks with idle time between them

/** Inks holds them for one theme: those in `css` for a canvas, the others as numbers for Pixels. */
export class Inks {
  constructor() {
    const pixel = document.createElement('canvas').getContext('2d', { willReadFrequently: true });
    const read = (name) => {
      pixel.fillStyle = paint(name);
      pixel.fillRect(0, 0, 1, 1);
      return [...pixel.getImageData(0, 0, 1, 1).data.slice(0, 3)];
    };
    const mix = (a, b, share) => a.map((v, i) => v + (b[i] - v) * share);
    const lane = read('--sunk'), ground = read('--raised'), text = read('--ink'), line = read('--line'), failed = read('--failed');

    this.css = {
      text: paint('--ink'), soft: paint('--soft'), ground: paint('--raised'),
      line: paint('--line'), accent: paint('--accent'), bad: paint('--bad'),
    };
    this.font = getComputedStyle(document.body).fontFamily;
    this.lane = word(lane);
    this.ground = word(ground);
    this.line = word(line);
    this.text = word(text);
    this.failed = word(failed);
    this.transfer = word(read('--transfer'));
    this.rest = word(mix(lane, text, 0.12)); // of functions that are not chosen
    this.functions = Array.from({ length: hues }, (_, i) => {
      const color = read(`--f${i}`);
      return {
        shades: Array.from({ length: shades }, (__, k) => word(mix(lane, color, 0.3 + 0.7 * k / (shades - 1)))),
        on: light(color) > 0.36 ? 'rgb(0 0 0 / 0.82)' : 'rgb(255 255 255 / 0.95)',
      };
    });
  }

  /** of gives the colours of functions, by their place in the list of names. */
  of(names) {
    return names.map((name) => this.functions[hue(name)]);
  }
}

/** shade is which of a function's shades says that a share of the time is busy. */
export const shade = (busy) => Math.round(Math.min(Math.max(busy, 0), 1) * (shades - 1));

// light is how light a colour is, from 0 to 1, as people see it.
function light(rgb) {
  const [r, g, b] = rgb.map((v) => (v / 255 <= 0.04045 ? v / 255 / 12.92 : ((v / 255 + 0.055) / 1.055) ** 2.4));
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
}
