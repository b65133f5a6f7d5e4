// The stage of the way in which an update is shown. The members decide its state, and word it.

const stages = { baking: "baking", ill: "baking", unapproved: "approval", proven: "spreading" };

const stageOf = ({ state, word }) => (word === "left out" ? "left-out" : (stages[state] ?? "waiting"));

export const versionOf = (update) => `${update.source} ${update.version}`;

// byStage groups updates. One that a run is ready to install is spreading, unless it is only on its way to the first hosts.
export function byStage(updates) {
  const unproven = new Set(updates.filter(({ state }) => state === "unproven").map(versionOf));
  const spreads = (update) => update.state === "ready" && update.run && !unproven.has(versionOf(update));
  return Map.groupBy(updates, (update) => (spreads(update) ? "spreading" : stageOf(update)));
}

// nameOf names an entry of the withheld versions.
export const nameOf = (entry) => `${entry.package} ${entry.version ?? "(all versions)"}`;

// inUse reports whether a host is enabled, or a person is needed.
export const inUse = (status) => Boolean(status && (status.current || status.behind || status.unknown || status.calls.length > 0));

// sentence gives a member's line a capital and a full stop.
export const sentence = (line) => `${line[0].toUpperCase()}${line.slice(1)}.`;
