// The time zones of windows, and of the time of a scheduled backup. The API takes UTC for one that names none.
import { zone } from "./moment.js";

const endsWithTime = /(\d\s*([ap]\.?m\.?)?|\b(noon|midnight))$/i;
const endsWithZone = /\s[a-z]\S*[/+-]\S*$|\s[a-z]{3}\d[a-z]{3}$/i; // some end with a digit, as Etc/GMT+5

function withZone(text, name) {
  const lacksZone = (window) => endsWithTime.test(window) && !endsWithZone.test(window);
  return text.trim().replace(/[^;]*[^;\s]/g, (window) => (lacksZone(window) ? `${window} ${name}` : window));
}

// storedWindow names the zone of each window that the members have sent.
export const storedWindow = (text) => text && withZone(text, "UTC");

// typedWindow gives each window without a zone that of the reader, as the CLI does.
export const typedWindow = (text) => (text && zone !== "UTC" ? withZone(text, zone) : text?.trim());
