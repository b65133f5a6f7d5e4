// Renders the schemas of the OpenAPI description.

const deepest = 5; // maximum nesting depth

// resolved follows a reference in the description.
export function resolved(doc, thing) {
  if (!thing?.$ref) return thing;
  return resolved(doc, thing.$ref.slice(2).split("/").reduce((at, name) => at[name], doc));
}

// shapeOf formats a schema: a line for each field, with its type and meaning.
export function shapeOf(doc, schema, indent = "", depth = 0) {
  const one = resolved(doc, schema) ?? {};
  if (one.allOf) return one.allOf.map((part) => shapeOf(doc, part, indent, depth)).join("\n");
  const choices = one.oneOf ?? one.anyOf;
  if (choices) return choices.map((part) => shapeOf(doc, part, indent, depth)).join(`\n${indent}or\n`);
  if (one.type === "array") return `${indent}list of\n${shapeOf(doc, one.items, `${indent}  `, depth + 1)}`;
  if (!one.properties || depth > deepest) return `${indent}${typeOf(one)}`;
  return Object.entries(one.properties).map(([name, field]) => {
    const inner = resolved(doc, field);
    const nested = inner.properties || inner.type === "array" || inner.allOf;
    return `${indent}${name}: ${typeOf(inner)}${nested ? `\n${shapeOf(doc, inner, `${indent}  `, depth + 1)}` : ""}`;
  }).join("\n");
}

function typeOf(one) {
  const type = one.enum ? one.enum.map((value) => JSON.stringify(value)).join(" or ") : (one.type ?? "any value");
  return `${type}${one.description ? `, ${one.description}` : ""}`;
}
