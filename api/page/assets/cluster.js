// Combines the members' reports with the upgrade record.
import { untouched } from "./steps.js";

// The steps of a member's upgrade.
export const way = ["waiting", "claimed", "draining", "leaving", "probation", "done"];

// wordFor labels a step. With a host's work, the step leaving covers the installation, the restarts and the reboot.
export function wordFor(step, work) {
  if (step === "claimed") return "preparing";
  if (step !== "leaving") return step;
  return work ? (work.stage ?? "working") : "restarting";
}

// The fraction of a member's plank that is drawn as replaced in each step.
const shares = { claimed: 0.15, draining: 0.3, leaving: 0.5, probation: 0.75, done: 1, skipped: 1, reverting: 1 };

// membersOf joins each member with its row in the upgrade, if there is one.
export function membersOf(seen) {
  const rows = new Map((seen.upgrade?.nodes ?? []).map((row) => [row.id, row]));
  const applied = Math.max(0, ...seen.peers.map((peer) => peer.Applied));
  return seen.peers.map((peer) => {
    const row = rows.get(peer.ConsensusID) ?? {};
    return {
      id: peer.ConsensusID, name: peer.Name, api: peer.ApiUrl, platform: peer.Platform,
      role: peer.Leader ? "leader" : peer.Observer ? "observer" : "follower", voter: peer.Voter,
      offline: peer.Offline, up: peer.Since, trouble: peer.Reason ?? "", applied: peer.Applied, behind: applied - peer.Applied,
      version: peer.Version, image: peer.Image,
      step: row.step ?? "", since: row.since ?? "", reason: row.reason ?? "", attempt: row.attempt ?? 0, steps: row.steps ?? [], impact: row.impact, host: row.host,
    };
  });
}

// directionOf returns an upgrade's direction: "back" for a rollback.
export const directionOf = (upgrade) => (upgrade?.["roll-back"] ? "back" : "forth");

export const hasTurn = (member) => way.slice(1, -1).includes(member.step);

// plankOf returns the look of a member's plank: its replaced fraction, its state label and its icon.
export function plankOf(member, seen) {
  const { upgrade } = seen;
  const plank = (state, share, icon) => ({ state, share, icon });
  if (member.offline && !hasTurn(member)) return plank("failed", 0, "cross");
  if (member.probed?.Healthy === false && !hasTurn(member)) return plank("failed", 0, "cross");
  if (!upgrade || upgrade.completed) return member.version === seen.info.cluster_version ? plank("new", 1, "check") : plank("old", 0, "dot");
  if (upgrade.outcome === "rolled-back") return (member.service ? member.step !== "failed" : member.version === upgrade["from-version"]) ? plank("new", 1, untouched(member) ? "check" : "undo") : plank("failed", 1, "cross");
  if (member.step === "failed") return plank("failed", 0, "cross");
  if (member.step === "reverted") return directionOf(upgrade) === "back" ? plank("old", 0, "undo") : plank("failed", 0, "undo");
  const share = shares[member.step] ?? 0;
  if (hasTurn(member)) return plank("turn", directionOf(upgrade) === "back" ? 1 - share : share, "half");
  return share === 1 ? plank("new", 1, "check") : plank("old", 0, "dot");
}

// quorumOf returns the number of voters, how many respond, and the quorum size.
export function quorumOf(members) {
  const voters = members.filter((member) => member.voter);
  const needed = Math.floor(voters.length / 2) + 1;
  return { voters: voters.length, up: voters.filter((member) => !member.offline).length, needed };
}

// columns returns the number of member cards in a row: one under each plank, if they fit.
export const columns = (members) => (members.length > 4 ? 3 : members.length);

// shortly abbreviates a digest to its beginning and end.
export const shortly = (image) => image.replace(/^(sha256:.{4}).*(.{4})$/, "$1…$2");
