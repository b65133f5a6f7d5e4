// An upgrade archive on its way to the cluster. It is sent in parts, and a part that was cut is
// sent again from where it ended.
import { Refused, Unanswered } from "./client.js";

// A part has so many bytes. If a proxy refuses that, it gets the default limit of nginx, then half as much each time.
const [largestPart, proxyPart, smallestPart] = [8 << 20, 1 << 20, 64 << 10];
const hashable = 1 << 30; // bytes that a browser can hash; what is larger is sent in one piece
const patience = 60; // seconds without a byte more
const path = "system/upgrade/stage";

// upload sends a file, and calls tell with how much of it the cluster has.
export async function upload(client, file, tell) {
  tell(0);
  if (file.size > hashable) {
    await client.ask(path, { method: "POST", body: file });
    return;
  }
  const named = `${path}?sha256=${await digest(file)}`;
  for (let at, tries = 0, part = largestPart; at !== null; ) {
    try {
      at ??= await received(client, named);
      tell(at);
      at = await sendPart(client, named, file, at, part);
      tries = 0;
    } catch (error) {
      if (tooLargeForProxy(error) && part > smallestPart) {
        part = Math.min(proxyPart, part / 2);
        continue;
      }
      if (!passing(error) || ++tries > patience) throw error;
      await new Promise((done) => setTimeout(done, 1000));
      at = undefined; // the member may have received some of it
    }
  }
}

// sendPart returns where the next part begins; null: the archive is staged.
async function sendPart(client, named, file, at, part) {
  const end = Math.min(at + part, file.size);
  const range = at === end ? `bytes */${file.size}` : `bytes ${at}-${end - 1}/${file.size}`;
  const response = await client.ask(named, { method: "POST", body: file.slice(at, end), headers: { "Content-Range": range } });
  return response.status === 202 ? end : null;
}

async function received(client, named) {
  try {
    return (await client.get(named)).Size;
  } catch (error) {
    if (error.status === 404) return 0;
    throw error;
  }
}

// A member says in each refusal what it is about.
const tooLargeForProxy = (error) => error.status === 413 && error.about === undefined;

// passing reports whether it is worth to try again. A member waits a minute for the rest of a part that was cut,
// and takes no other one until then.
const passing = (error) => error instanceof Unanswered || (error instanceof Refused && ([416, 502, 503, 504].includes(error.status) || (error.status === 409 && error.about === "uploads")));

async function digest(file) {
  const sum = await crypto.subtle.digest("SHA-256", await file.arrayBuffer());
  return Array.from(new Uint8Array(sum), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
