// JSON without loss. JSON.parse would round large numbers and drop repeated keys. Here an object is
// a Map, an array is an Array, and any other value is its source text.

const scalar = /"[^"\\]*(?:\\.[^"\\]*)*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const blanks = /[ \t\r\n]*/y;

// parse throws an error that names the line and column.
export function parse(text) {
  let at = 0;
  const fail = (what, offset = at) => {
    const lines = text.slice(0, offset).split("\n");
    throw new Error(`Line ${lines.length}, column ${lines.at(-1).length + 1}: ${what}.`);
  };
  const match = (pattern) => {
    pattern.lastIndex = at;
    const found = pattern.exec(text)?.[0];
    at += found?.length ?? 0;
    return found;
  };
  const takes = (sign) => (match(blanks), text[at] === sign && ++at);
  const items = (end, item) => {
    if (takes(end)) return;
    do item();
    while (takes(","));
    if (!takes(end)) fail(`expected a comma or ${end}`);
  };
  const word = () => {
    const start = at;
    const source = match(scalar) ?? fail(text[at] === '"' ? "this string has no closing quote" : "expected a value; text needs double quotes");
    try {
      JSON.parse(source);
    } catch {
      fail("this string has a line break, a tab or an unknown escape", start);
    }
    return source;
  };
  const member = (object) => {
    match(blanks);
    const start = at;
    const key = text[at] === '"' ? JSON.parse(word()) : fail("expected a key in double quotes");
    if (object.has(key)) fail(`the key ${JSON.stringify(key)} appears twice`, start);
    if (!takes(":")) fail("expected a colon");
    object.set(key, value());
  };
  const value = () => {
    const container = takes("{") ? new Map() : takes("[") && [];
    if (!container) return word();
    if (container instanceof Map) items("}", () => member(container));
    else items("]", () => container.push(value()));
    return container;
  };
  const whole = value();
  match(blanks);
  return at < text.length ? fail("expected the end of the text") : whole;
}

// print writes a parsed value: on one line, or indented if margin is "\n".
export function print(value, margin = "") {
  if (typeof value === "string") return value;
  const inner = margin && `${margin}  `;
  const [open, close] = value instanceof Map ? "{}" : "[]";
  const items = value instanceof Map ? [...value].map(([key, one]) => `${JSON.stringify(key)}:${margin && " "}${print(one, inner)}`) : value.map((one) => print(one, inner));
  return items.length === 0 ? open + close : open + inner + items.join(`,${inner}`) + margin + close;
}
