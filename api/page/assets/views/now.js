// The first view: the updates of a cluster with enabled hosts, and otherwise the ship. An upgrade of Theseus shows the ship too.
import { useDesk } from "../desk.js";
import { html } from "../html.js";
import { useRead } from "../read.js";
import { barsOthers } from "../services.js";
import { inUse } from "../updates.js";
import { Ship } from "./ship.js";
import { Updates } from "./updates.js";

export function Now({ ship, ...props }) {
  const desk = useDesk(props.session);
  const status = useRead(props.session, "hosts/status", 5000, desk.changes);
  const keepsShip = ship || barsOthers(props.seen.upgrade);
  const undecided = !keepsShip && !status.data && !status.problem && !props.seen.lost;
  if (undecided) return html`<p class="loading">Waiting for the cluster…</p>`;
  return html`<${keepsShip || !inUse(status.data) ? Ship : Updates} ...${props} status=${status} desk=${desk} />${desk.dialog}`;
}

export const AlwaysShip = (props) => html`<${Now} ...${props} ship />`;
