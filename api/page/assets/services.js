// Helpers for services: their hosts, shown instead of the members, and the names of their upgrades.
import { membersOf } from "./cluster.js";
import { hostRunTitle, inHostRun } from "./hosts.js";
import { useRead } from "./read.js";

// ofService reports whether a current or past upgrade is a service upgrade.
export const ofService = (upgrade) => Boolean(upgrade?.passes);

export const hasBegun = (upgrade) => Boolean(upgrade) && upgrade.status !== "staged" && !upgrade.completed;

// naming returns the header by which a request means one of several upgrades.
export const naming = (archive) => ({ "X-Theseus-Upgrade": archive });

// barsOthers reports whether a run is an upgrade of theseusd that has begun. No other run can start beside it.
export const barsOthers = (upgrade) => hasBegun(upgrade) && upgrade.kind === "upgrade";

// namesOf returns an upgrade's display versions: with a Debian revision, or for a patch the start of the image digest.
// of is the name of the service and a space, or "" for theseusd.
export function namesOf(upgrade) {
  return {
    of: ofService(upgrade) ? `${upgrade.service} ` : "",
    from: upgrade["from-label"] ?? upgrade["from-version"],
    to: upgrade["to-label"] ?? upgrade["to-version"],
  };
}

// labelOf is a service's Debian version if it has one, with the epoch only if its own version has one too.
export const labelOf = (version, deb) => (version.includes(":") ? deb : deb?.replace(/^\d+:/, "")) ?? version;

// packagelessName names a run that has no package and no versions. It is undefined for an upgrade.
export const packagelessName = (upgrade) => (upgrade.restart || upgrade.hosts ? `the ${titleOf(upgrade)}` : undefined);

// titleOf names an upgrade of the history.
export function titleOf(past) {
  if (past.restart) return `restart of ${past.service}`;
  if (past.hosts) return hostRunTitle(past.hosts);
  return `${past.service ? `${past.service} ` : ""}${past["from-label"] ?? past.from} → ${past["to-label"] ?? past.to}`;
}

// stateWord labels the state or the outcome of a run.
export const stateWord = (state) => (state === "held" ? "not completed" : state);

// healthOf returns a short label for the state of a host in the service list.
export function healthOf(host) {
  if (host.Offline) return "unknown";
  return host.Healthy ? "healthy" : "not healthy";
}

// useSubject returns the rows that a view draws: the service's hosts while its upgrade is not completed,
// and otherwise the members. upgrade is null once it is completed.
export function useSubject(seen, session) {
  const upgrade = seen.upgrade?.completed ? null : seen.upgrade;
  const { data: services } = useRead(session, "services", ofService(upgrade) ? 1000 : 10000, seen.news.members);
  const members = ofService(upgrade) ? hostsOf(seen, services ?? []) : membersOf({ ...seen, upgrade });
  return { upgrade, services, members: upgrade?.hosts ? members.map(inHostRun) : members };
}

// hostsOf joins each row of an upgrade of services with the last probe of its instance.
function hostsOf({ upgrade, peers }, services) {
  return upgrade.nodes.map((row) => {
    const probed = services.find((service) => service.Name === row.service)?.Members.find((host) => host.Name === row.name);
    const { from, to } = upgrade.passes.length > 1 ? upgrade.passes.find((pass) => pass.service === row.service) : namesOf(upgrade);
    const offline = peers.find((peer) => peer.ConsensusID === row.id)?.Offline ?? true;
    return { ...row, version: labelOf(row.version, row["deb-version"]), from, to, probed, offline, role: probed?.Leader ? "leader" : "host", trouble: probed?.Reason ?? "" };
  });
}
