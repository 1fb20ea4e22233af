// A picture as numbers, one for each pixel. Lanes are alike from their top to their bottom, so a line is made of each
// and copied: it takes a hundredth of what a canvas needs for as many rectangles.

/** word is a colour as a number, given [red, green, blue]. */
export const word = ([r, g, b]) => (0xff000000 | Math.round(b) << 16 | Math.round(g) << 8 | Math.round(r)) >>> 0;

/** Pixels holds a picture of some width and height. */
export class Pixels {
  constructor(width, height) {
    Object.assign(this, { width, height });
    this.image = new ImageData(width, height);
    this.words = new Uint32Array(this.image.data.buffer);
    this.line = new Uint32Array(width);
  }

  /** span colours a part of the line that is being made. */
  span(left, right, color) {
    const { line } = this;
    if (right - left > 16) line.fill(color, left, right);
    else for (let x = left; x < right; x++) line[x] = color;
  }

  /** put copies the line from `left` on to the rows from y on. */
  put(left, y, high) {
    const line = this.line.subarray(left);
    for (let row = Math.max(y, 0); row < Math.min(y + high, this.height); row++) this.words.set(line, row * this.width + left);
  }

  /** block colours a rectangle; what is outside of the picture is left out. */
  block(left, y, wide, high, color) {
    const from = Math.max(left, 0), to = Math.min(left + wide, this.width);
    if (from >= to) return;
    for (let row = Math.max(y, 0); row < Math.min(y + high, this.height); row++) {
      this.words.fill(color, row * this.width + from, row * this.width + to);
    }
  }

  /** hatch lays slanted stripes of a colour over a rectangle. `size` is from one to the next; `phase` moves them. */
  hatch(left, y, wide, high, color, size, phase) {
    const { words, width } = this;
    const stripe = Math.round(size * 0.45);
    for (let row = Math.max(y, 0); row < Math.min(y + high, this.height); row++) {
      const start = row * width;
      let at = (((left + row - y - phase) % size) + size) % size;
      for (let x = left; x < left + wide; x++) {
        if (at < stripe) words[start + x] = blend(words[start + x], color);
        if (++at === size) at = 0;
      }
    }
  }
}

// blend is a quarter of one colour and three of another.
function blend(a, b) {
  const half = ((a & 0xfefefe) >>> 1) + ((b & 0xfefefe) >>> 1);
  return (0xff000000 | ((half & 0xfefefe) >>> 1) + ((b & 0xfefefe) >>> 1)) >>> 0;
}
