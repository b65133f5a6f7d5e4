// Reads and writes profiles, without rounding numbers or overwriting another user's change.
import { parse, print } from "./json.js";

const wholeTest = 128 << 10; // the size in characters up to which a patch tests all params; a request has at most 1 MiB

const pathOf = (name) => `profiles/${encodeURIComponent(`Name:${name}`)}`;

// searchPath lists the profiles whose names contain a text, without their params.
export function searchPath(text, offset, limit) {
  const query = new URLSearchParams({ slim: "Params,Meta", sort: "Name", offset, limit });
  if (text) query.set("Name", `Re((?i)${text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")})`);
  return `profiles?${query}`;
}

// load reads a profile. A consistent read needs a leader; any other may lag.
export async function load(client, name, consistent) {
  const text = await (await client.ask(pathOf(name) + (consistent ? "?consistent=true" : ""))).text();
  const fields = parse(text);
  return { name, text, description: JSON.parse(fields.get("Description")), params: fields.get("Params") };
}

// paramsIn parses the text of the editor.
export function paramsIn(text) {
  const params = parse(text.trim() ? text : "{}");
  if (!(params instanceof Map)) throw new Error('Params must be an object, as in {"name": "value"}.');
  return params;
}

export function create(client, name, description, params) {
  return client.ask("profiles", { method: "POST", body: `{"Name":${JSON.stringify(name)},"Description":${JSON.stringify(description)},"Params":${print(params)}}` });
}

// patchOf is the JSON patch from the loaded profile to the edited one. It writes only what was edited.
export function patchOf(was, description, params) {
  const op = (name, path, value) => `{"op":"${name}","path":${JSON.stringify(path)}${value === undefined ? "" : `,"value":${print(value)}`}}`;
  const small = print(was.params).length <= wholeTest;
  const ops = small ? [op("test", "/Params", was.params)] : [];
  if (description !== was.description) ops.push(op("test", "/Description", JSON.stringify(was.description)), op("replace", "/Description", JSON.stringify(description)));
  for (const key of new Set([...was.params.keys(), ...params.keys()])) {
    const [old, now, path] = [was.params.get(key), params.get(key), `/Params/${key.replaceAll("~", "~0").replaceAll("/", "~1")}`];
    if (old && now && print(old) === print(now)) continue;
    if (old && !small) ops.push(op("test", path, old));
    ops.push(op(now ? "add" : "remove", path, now));
  }
  return `[${ops.join(",")}]`;
}

// update refuses if the profile has changed since it was loaded. The patch's tests catch a change
// between that check and the write.
export async function update(client, was, description, params) {
  const changed = (how) => new Error(`Someone else has ${how} ${was.name} since you opened it, so nothing was saved. Copy your text, cancel, and start again.`);
  try {
    if ((await load(client, was.name, true)).text !== was.text) throw changed("changed");
    await client.ask(pathOf(was.name), { method: "PATCH", body: patchOf(was, description, params) });
  } catch (error) {
    if (error.status === 404) throw changed("deleted");
    throw error.status === 409 && error.message.includes("Test op failed") ? changed("changed") : error;
  }
}

export const remove = (client, name) => client.send("DELETE", pathOf(name));
