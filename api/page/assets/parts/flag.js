// The flag over the leader. It moves with the leadership, and an arc shows where it came from.
import { html, useEffect, useRef, useState } from "../html.js";
import { Icon } from "./icon.js";

const shown = 5000; // milliseconds that the arc stays

// subject is Theseus or a service. With optional, a missing leader is not shown as a fault.
export function Flag({ members, subject, optional }) {
  const leader = members.find((member) => member.role === "leader");
  const before = useBefore(leader?.name);
  const place = (name) => (100 * (members.findIndex((member) => member.name === name) + 0.5)) / members.length;
  if (!leader && optional) return html`<div class="mast" />`;
  if (!leader) return html`<div class="mast"><span class="adrift"><${Icon} name="warning" />${subject} has no leader</span></div>`;
  const to = place(leader.name);
  return html`<div class="mast">
    ${before && html`<${Arc} from=${place(before)} to=${to} text="leadership, ${before} → ${leader.name}" />`}
    <div class="flag ${to > 50 ? "leftward" : ""}" style=${{ left: `${to}%` }}><span key=${leader.id}>${subject} leader</span></div>
  </div>`;
}

function Arc({ from, to, text }) {
  return html`<svg class="arc" viewBox="0 0 100 40" preserveAspectRatio="none" aria-hidden="true"><path d="M${from} 40Q${(from + to) / 2} -36 ${to} 40" /></svg>
    <em role="status" style=${{ left: `${(from + to) / 2}%` }}>${text}</em>`;
}

// useBefore returns the previous value for a while after a change.
function useBefore(value) {
  const last = useRef(value);
  const [before, setBefore] = useState(null);
  useEffect(() => {
    if (!value || value === last.current) return undefined;
    setBefore(last.current);
    last.current = value;
    const timer = setTimeout(() => setBefore(null), shown);
    return () => clearTimeout(timer);
  }, [value]);
  return before;
}
