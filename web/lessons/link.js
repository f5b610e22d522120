
// ---- links that carry a student's changes ----

const LINK_MARK = "#edit=";
const LINK_BYTES_MAX = 1 << 20;

const bytesOf = (base64) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));

async function unpack(bytes, format, bytesMax) {
  const reader = new Blob([bytes]).stream().pipeThrough(new DecompressionStream(format)).getReader();
  const pieces = [];
  for (let size = 0, next; !(next = await reader.read()).done; pieces.push(next.value))
    if ((size += next.value.length) > bytesMax) throw new Error("it is too large");
  return new Blob(pieces);
}

// Null if they are too large for a link.
async function toLink(changes) {
  const plain = new Blob([JSON.stringify(changes)]);
  if (plain.size > LINK_BYTES_MAX) return null;
  const bytes = new Uint8Array(await new Response(plain.stream().pipeThrough(new CompressionStream("deflate"))).arrayBuffer());
  const code = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  return location.href.split("#")[0] + LINK_MARK + code.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

async function fromLink(hash) {
  const bytes = bytesOf(hash.slice(LINK_MARK.length).replaceAll("-", "+").replaceAll("_", "/"));
  return JSON.parse(await (await unpack(bytes, "deflate", LINK_BYTES_MAX)).text());
}
