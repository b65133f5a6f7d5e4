// Words for hosts, and for their work in a patch or a reboot.

// nounOf names a run of hosts, which is the field hosts of a current or past upgrade.
export const nounOf = (run) => (run.undo ? "undo" : run.patch ? "patch" : "reboot");

export const hostRunTitle = (run) => (run["undo-of"] ? "undo of a patch" : `${nounOf(run)} of the ${run.undo ? "last patch" : "hosts"}`);

// naturally orders n2 before n10.
export const naturally = (a, b) => a.localeCompare(b, "en", { numeric: true });

export const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

// few joins the first names of a list, and counts the others.
export const few = (names, most = 3) => names.slice(0, most).join(", ") + (names.length > most ? ` and ${names.length - most} more` : "");

// shortID returns the ID of a run as the CLI shows it.
export const shortID = (id) => id.replace(/^([0-9a-f]{12})-[A-Z2-7]{26,}/, "$1");

// describeWork says in a few words what a host has to do, or has done.
export function describeWork({ packages, reboot, restart = [], others = [] }) {
  const units = few([...restart, ...others], restart.length + 3);
  const parts = [packages && counted(packages.length, "package"), reboot ? "reboot" : units && `restart of ${units}`];
  return parts.filter(Boolean).join(", ") || "nothing to do";
}

export const stayNotes = (stays = []) => stays.map(({ packages, why }) => `no undo of ${few(packages)} (${why})`);

// undoable counts the packages whose old versions a host keeps.
export const undoable = ({ undo, packages = [] }) =>
  packages.filter(({ name }) => undo && !undo.stays?.some((one) => one.packages.includes(name))).length;

// undoNotes says what can be undone of a host's work, what was, and what stays.
export function undoNotes({ undo, packages = [] }) {
  if (!undo) return [];
  const kept = undoable({ undo, packages });
  const plan = undo.patched ? `takes back the patch of ${undo.patched}` : `can undo ${counted(kept, "package")}`;
  return [
    { undone: "undone, and healthy again", failed: "the undo has failed" }[undo.result] ?? (kept > 0 && plan),
    undo.reverted && `old versions reinstalled: ${undo.reverted.length > 3 ? undo.reverted.length : few(undo.reverted)}`,
    undo["failed-kernel"] && `kernel ${undo["failed-kernel"]} has failed its trial`,
    undo.fallback && `fallback to kernel ${undo.fallback}`,
    undo["no-fallback"] && `no fallback kernel: ${undo["no-fallback"]}`,
    ...stayNotes(undo.stays),
  ].filter(Boolean);
}

// inHostRun gives a member of a run of hosts its work in place of its version.
export function inHostRun(member) {
  const unplanned = member.step && member.step !== "excluded" ? "no plan" : "left out";
  return { ...member, ofHosts: true, version: member.host ? describeWork(member.host) : unplanned };
}

// changesOf returns each distinct change of a package once, with the names of its hosts, in the order of the source packages.
export function changesOf(hosts) {
  const changes = new Map();
  for (const { name, host } of hosts.toSorted((a, b) => naturally(a.name, b.name))) {
    for (const change of host?.packages ?? []) {
      const key = JSON.stringify(change);
      if (!changes.has(key)) changes.set(key, { ...change, key, source: host.sources?.[change.name] ?? change.name, hosts: [] });
      changes.get(key).hosts.push(name);
    }
  }
  return [...changes.values()].sort((a, b) => a.source.localeCompare(b.source) || a.key.localeCompare(b.key));
}

export const pathOf = (name, rest) => `hosts/${encodeURIComponent(name)}/${rest}`;
