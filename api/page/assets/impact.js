// An upgrade's impact on clients, measured by the probes that members sent through each other.
import { millis } from "./moment.js";

// impactOf returns the combined impact of all members, or null if none was probed.
export function impactOf(members) {
  const all = members.map((member) => member.impact).filter(Boolean);
  if (all.length === 0) return null;
  return {
    probes: all.reduce((sum, impact) => sum + impact.probes, 0),
    failed: all.reduce((sum, impact) => sum + impact["failed-probes"], 0),
    untested: members.filter((member) => !member.impact).map((member) => member.name),
    stall: Math.max(...all.map((impact) => millis(impact["longest-stall"]))),
  };
}
