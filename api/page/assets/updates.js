// The stage of the way in which each state of an update is shown. The members decide the states.

const states = {
  ready: { stage: "pending", title: "ready" },
  unproven: { stage: "pending", title: "not proven yet" },
  "no-first": { stage: "pending", title: "without a first host", bad: true },
  untried: { stage: "pending", title: "on no first host" },
  baking: { stage: "baking", title: "baking" },
  ill: { stage: "baking", title: "on an unhealthy host", bad: true },
  unapproved: { stage: "approval", title: "not approved" },
  proven: { stage: "spreading", title: "proven" },
  withheld: { stage: "withheld", title: "withheld" },
  withdrawn: { stage: "withheld", title: "withdrawn" },
  unavailable: { stage: "withheld", title: "replaced by a withheld version", bad: true },
  held: { stage: "withheld", title: "held on the host" },
};

// stateOf also shows a state of a later release.
export const stateOf = ({ state }) => states[state] ?? { stage: "pending", title: state };

export const versionOf = (update) => `${update.source} ${update.version}`;

// byStage groups updates. One that a run is ready to install is spreading, unless it is only on its way to the first hosts.
export function byStage(updates) {
  const unproven = new Set(updates.filter(({ state }) => state === "unproven").map(versionOf));
  const spreads = (update) => update.state === "ready" && update.run && !unproven.has(versionOf(update));
  return Map.groupBy(updates, (update) => (spreads(update) ? "spreading" : stateOf(update).stage));
}

// nameOf names an entry of the withheld versions.
export const nameOf = (entry) => `${entry.package} ${entry.version ?? "(all versions)"}`;

// inUse reports whether a host is enabled, or a person is needed.
export const inUse = (status) => Boolean(status && (status.current || status.behind || status.unknown || status.calls.length > 0));

// sentence gives a member's line a capital and a full stop.
export const sentence = (line) => `${line[0].toUpperCase()}${line.slice(1)}.`;
