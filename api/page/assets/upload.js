// Uploads a package to the cluster. It is sent in parts, and an interrupted part is
// resumed where it stopped.
import { Refused, Unanswered } from "./client.js";

// The part size in bytes. If a proxy refuses it, the size drops to nginx's default limit, then halves each time.
const [largestPart, proxyPart, smallestPart] = [8 << 20, 1 << 20, 64 << 10];
const hashable = 1 << 30; // the largest file that a browser can hash, in bytes; a larger one is sent in one piece
const patience = 60; // seconds without progress
const path = "system/upgrade/stage";

// upload sends a file, and calls tell with the amount that the cluster has received.
export async function upload(client, file, tell) {
  if (file.size === 0) throw new Error(`${file.name} is empty: choose a package, or download it again.`);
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

// sendPart returns the offset of the next part, or null once the package is staged.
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

// A member's errors always name their subject.
const tooLargeForProxy = (error) => error.status === 413 && error.about === undefined;

// passing reports whether an error is worth a retry. A member waits a minute for the rest of an interrupted part,
// and accepts no other part until then.
const passing = (error) => error instanceof Unanswered || (error instanceof Refused && ([416, 502, 503, 504].includes(error.status) || (error.status === 409 && error.about === "uploads")));

async function digest(file) {
  const sum = await crypto.subtle.digest("SHA-256", await file.arrayBuffer());
  return Array.from(new Uint8Array(sum), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
