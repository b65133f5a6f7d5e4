// Keeps an up-to-date copy of the cluster state, as seen by the member that serves the page.
import { Refused, Unanswered } from "./client.js";
import { naturally } from "./hosts.js";
import { eventsOf } from "./stream.js";

const name = "rackn-system-upgrade-tracking";
const pause = 100; // minimum milliseconds between two reads
const patience = 5000; // milliseconds without an answer until the member counts as lost

// Watch keeps the last responses in seen, also while the member does not respond; lost then holds the
// time and the reason. upgrade is null when there is none, and news has the last event of each type.
// served is the version that served the page.
export class Watch {
  #open = null; // aborted when the page is hidden or closed
  #next = Promise.withResolvers(); // the next event
  #tag = "";

  constructor(client, changed) {
    this.client = client;
    this.changed = changed;
    this.seen = { lost: null, news: {} };
  }

  // start watches only while the page is visible: browsers open few connections to a member,
  // and all their tabs share them.
  start() {
    const turn = () => {
      this.#open?.abort();
      if (document.hidden) return;
      this.#open = new AbortController();
      for (const work of [this.#follow, this.#readUpgrade, this.#readPeers]) this.#repeat(work, this.#open.signal);
    };
    document.addEventListener("visibilitychange", turn);
    turn();
    return () => {
      document.removeEventListener("visibilitychange", turn);
      this.#open?.abort();
    };
  }

  // #repeat reruns work at the next event, or after the number of milliseconds that work returns.
  async #repeat(work, signal) {
    for (let failures = 0; !signal.aborted; ) {
      const event = this.#next.promise; // includes an event that arrives during the work
      try {
        const rest = await work.call(this, signal);
        failures = 0;
        this.#see({ lost: null });
        await Promise.race([event, after(rest)]);
        await after(pause);
      } catch (error) {
        if (signal.aborted) return;
        this.#lose(error);
        await after(Math.min(200 * 2 ** failures++, 3000));
      }
    }
  }

  // #follow reads events until the stream ends, which happens when the member restarts.
  async #follow(signal) {
    const response = await this.client.ask("events?filter=members,jobs,users,transcript.*.*", { signal });
    for await (const event of eventsOf(response)) {
      this.#see({ news: { ...this.seen.news, [event.Type]: event.ID } });
      this.#next.resolve();
      this.#next = Promise.withResolvers();
    }
    return 0;
  }

  // #readUpgrade reads the tracking profile, which is only there while there is an upgrade.
  async #readUpgrade(signal) {
    if (!this.#tag && (await this.client.get(`profiles?Name=${name}`)).length === 0) {
      this.#see({ upgrade: null });
      return 2000;
    }
    try {
      const response = await this.client.ask(`profiles/${name}`, { headers: { "If-None-Match": this.#tag }, signal });
      if (response.status !== 304) {
        this.#tag = response.headers.get("ETag");
        this.#see({ upgrade: (await response.json()).Params });
      }
      return this.#often();
    } catch (error) {
      this.#tag = "";
      if (error.status === 404) return 0;
      throw error;
    }
  }

  async #readPeers(signal) {
    const soon = AbortSignal.any([signal, AbortSignal.timeout(patience)]); // a hanging member returns no error
    const [peers, info] = await Promise.all([this.client.get("system/consensus/peers", { signal }), this.client.get("info", { signal: soon })]);
    const last = this.seen.info;
    const before = last && last.local_id !== info.local_id ? last.server_hostname : this.seen.before;
    this.#see({ peers: peers.sort((a, b) => naturally(a.Name, b.Name)), info, before, served: this.seen.served ?? info.version });
    return this.#often();
  }

  #often() {
    return this.seen.upgrade?.status === "working" ? 500 : 2000;
  }

  #lose(error) {
    if (error instanceof Refused && error.status !== 503) return; // the member is reachable
    const why = error instanceof Unanswered ? "" : error.message;
    this.#see({ lost: { since: this.seen.lost?.since ?? new Date(), why } });
  }

  #see(news) {
    const before = this.seen;
    if (Object.keys(news).every((name) => before[name] === news[name])) return;
    this.seen = { ...before, ...news };
    this.changed(this.seen);
  }
}

const after = (milliseconds) => new Promise((done) => setTimeout(done, milliseconds));
