// Formats times in the reader's zone, durations and sizes.
import { html, useEffect, useState } from "./html.js";

const clock = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" });
const day = new Intl.DateTimeFormat(undefined, { day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", hourCycle: "h23" });

// momentText formats a Date. One that is not today includes its day.
export const momentText = (when) => (when.toDateString() === new Date().toDateString() ? clock : day).format(when);

// Moment shows a time, with UTC in its title.
export function Moment({ at }) {
  const when = new Date(at);
  if (isNaN(when)) return null;
  return html`<time datetime=${when.toISOString()} title=${`${when.toISOString().replace("T", " ").slice(0, 19)} UTC`}>${momentText(when)}</time>`;
}

export const zone = clock.resolvedOptions().timeZone;

const parts = { weekday: "short", day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", hourCycle: "h23" };
const [thisYear, anyYear] = [parts, { ...parts, year: "numeric" }].map((shown) => new Intl.DateTimeFormat(undefined, shown));

// Period shows the time between two moments, with the days of the week.
export function Period({ from, until }) {
  const format = new Date(until).getFullYear() === new Date().getFullYear() ? thisYear : anyYear;
  const text = format.formatRange(new Date(from), new Date(until));
  return html`<time class="period" datetime=${from} title="${from} to ${until}">${text}</time>`;
}

// span formats a duration: 12 ms, 2.3 s, 12 s, 1 min 6 s, 2 h 5 min.
export function span(milliseconds) {
  const seconds = Math.max(0, milliseconds) / 1000;
  if (seconds < 1) return `${Math.round(seconds * 1000)} ms`;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  const [days, hours, minutes] = [Math.floor(seconds / 86400), Math.floor(seconds / 3600), Math.floor(seconds / 60)];
  if (minutes < 1) return `${Math.round(seconds)} s`;
  if (hours < 1) return minutes < 10 ? `${minutes} min ${Math.round(seconds % 60)} s` : `${minutes} min`;
  return days < 2 ? `${hours} h ${minutes % 60} min` : `${days} days`;
}

// size formats a number of bytes.
export function size(bytes) {
  const unit = ["B", "KiB", "MiB", "GiB"].findIndex((_, i) => bytes < 1024 ** (i + 1) || i === 3);
  return `${(bytes / 1024 ** unit).toFixed(unit && 1)} ${["B", "KiB", "MiB", "GiB"][unit]}`;
}

const units = { h: 3600000, m: 60000, s: 1000, ms: 1, "µs": 0.001 };

// millis parses a Go duration, such as 1m2.5s or 312ms.
export function millis(text) {
  return [...text.matchAll(/([\d.]+)(ms|µs|h|m|s)/g)].reduce((sum, [, count, unit]) => sum + count * units[unit], 0);
}

// useClock returns the current time, refreshed at the given interval in milliseconds; 0 disables refreshing.
export function useClock(every) {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    if (!every) return undefined;
    const timer = setInterval(() => setNow(Date.now()), every);
    return () => clearInterval(timer);
  }, [every]);
  return now;
}
