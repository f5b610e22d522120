/* Words that keep off one another, and what is said of messages. */

let boxes = [];
const CHARACTER = 6.35;
function place(candidates) {
  let best = null,
    least = Infinity;
  for (const box of candidates) {
    let sum = 0;
    for (let i = boxes.length - 1; i >= 0 && sum < least; i--) {
      const other = boxes[i];
      const w = Math.min(box[2], other[2]) - Math.max(box[0], other[0]),
        h = Math.min(box[3], other[3]) - Math.max(box[1], other[1]);
      if (w > 0 && h > 0) sum += w * h;
    }
    if (sum < least) [least, best] = [sum, box];
    if (sum === 0) break;
  }
  return { box: best, clash: least };
}

/* As in the SVG: long numbers and zeros are not worth their room. */
const worth = (word) => {
  const value = word.slice(word.indexOf("=") + 1);
  return word.indexOf("=") < 0
    ? word.length < 24
    : value !== "0" && value !== "[0]" && !word.startsWith("after=") && !/^\d{10}/.test(value) && value.length < 24;
};
const shortened = new Map();
function shorten(text, most) {
  let words = shortened.get(text);
  if (words === undefined) {
    words = text.split(" ").filter((word) => word !== "" && worth(word));
    shortened.set(text, words);
    if (shortened.size > 20000) shortened.clear();
  }
  let out = "";
  for (const word of words) {
    if (out.length + word.length + 1 > most) return out + " …";
    out += " " + word;
  }
  return out;
}

function drawWords(text, x, y, colour, bold) {
  paint.font = (bold ? "600 " : "") + "10.5px " + FONT;
  paint.lineWidth = 3.5;
  paint.lineJoin = "round";
  paint.strokeStyle = colours.back;
  paint.strokeText(text, x, y);
  paint.fillStyle = colour;
  paint.fillText(text, x, y);
}

/* A free place for so many characters along one of the arrows; null: there is none. */
function placeAlong(arrows, characters) {
  const half = (characters * CHARACTER) / 2 + 2;
  for (const a of arrows) {
    const [x1, y1, x2, y2] = arrowPixels(a),
      bendY = bendOf(a),
      candidates = [];
    for (const t of [0.5, 0.38, 0.62, 0.27, 0.73, 0.15, 0.85])
      for (const up of [4, 11, -9]) {
        const x = x1 + t * (x2 - x1),
          y = curveY(y1, bendY, y2, t) - up;
        const within = x - half >= 0 && x + half <= size.width - layout.map;
        if (within && y > HEAD + 9 && y < size.height) candidates.push([x - half, y - 9, x + half, y + 3]);
      }
    const { box, clash } = place(candidates);
    if (clash === 0) return box;
  }
  return null;
}

/* One label a sending, never on other words: without its fields where there is no room for them. A lesson has the
 * labels of its picture. */
function drawLabels(all) {
  const sendings = new Map();
  for (const a of all.slice(0, LABELS_MAX))
    sendings.set(trace.arrowDeed[a], [...(sendings.get(trace.arrowDeed[a]) ?? []), a]);
  for (const [deed, arrows] of sendings) {
    const label = trace.labels[deed],
      name = label ?? string(trace.deedName[deed]);
    const room = Math.min(50, (columns.spacing / CHARACTER) * 0.95) - name.length;
    for (const fields of label ? [""] : [shorten(string(trace.deedText[deed]), room), ""]) {
      const box = placeAlong(arrows, name.length + fields.length);
      if (box === null) continue;
      boxes.push(box);
      const colour = colours.message[messageKinds.get(trace.deedName[deed]).colour];
      drawWords(name, box[0] + 2, box[3] - 3, colour, true);
      drawWords(fields, box[0] + 2 + name.length * CHARACTER, box[3] - 3, colour, false);
      break;
    }
  }
}
