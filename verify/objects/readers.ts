// Queries, listings and watches, each checked against the histories of the objects.

import { isDeepStrictEqual } from "node:util";
import { MemberRemoved } from "../../src/library/replica/members/member-error.js";
import { DataDirectoryError } from "../../src/library/wal/data-directory-error.js";
import type { Dice } from "../dice.js";
import { demand } from "../server/checks/answers.js";
import { DRIFT } from "../world/process.js";
import { tolerate } from "./callers.js";
import type { Cluster } from "./cluster.js";
import type { Running } from "./node-machine.js";
import {
  type Address,
  type Answer,
  addressesIn,
  initialIn,
  KEYS,
  Release,
  type TypeName,
  typesIn,
  versionIn,
} from "./program.js";

interface Watch {
  readonly running: Running;
  readonly type: TypeName;
  readonly key: string;
  latest?: Answer;
}

export class Readers {
  readonly #cluster: Cluster;
  readonly #dice: Dice;
  readonly #watches = new Set<Watch>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#dice = cluster.site.dice.fork("readers");
  }

  async query(running: Running, type: TypeName, key: string): Promise<void> {
    const {
      model,
      site: { log },
    } = this.#cluster;
    const dice = this.#dice;
    const { history } = model.object(type, key);
    const ageMs = dice.pick([0, 0, 0, 300, Number.POSITIVE_INFINITY]);
    const options = ageMs === 0 ? {} : Number.isFinite(ageMs) ? { maxAgeMs: ageMs } : { local: true };
    const least = history.seenBy(log.now - ageMs / (1 - DRIFT));
    try {
      const answer = await running.node.objects[type]!.get(key).queries.state(undefined, options);
      const position = history.find(`linearizable: a query with ${JSON.stringify(options)}`, answer, least);
      if (ageMs === 0) history.see(position, log.now);
      const isForwarded = answer.version > versionIn(running.release);
      if (isForwarded) model.reached.add("a query of an older program is answered by a newer one");
      demand(
        this.#cluster.isRouted || isForwarded || answer.edition === running.edition,
        () => `ownProgram: ${answer.edition} answers a query on ${running.edition}`,
      );
    } catch (error) {
      tolerate(this.#cluster, running, key, error);
    }
  }

  async list(running: Running, type: TypeName): Promise<void> {
    const {
      model,
      site: { log },
    } = this.#cluster;
    const dice = this.#dice;
    const [prefix, after] = [0, 1].map(() => (dice.chance(0.3) ? dice.pick(KEYS) : "")) as [string, string];
    const pageSize = dice.pick([1, 2, 100]);
    const wanted = KEYS.slice(KEYS.indexOf(after) + 1).filter((key) => key.startsWith(prefix));
    const least = wanted.map((key) => model.object(type, key).history.seenBy(log.now));
    const listed: string[] = [];
    try {
      for await (const key of running.node.objects[type]!.keys({ prefix, after, pageSize }))
        if (listed.push(key) > KEYS.length) break;
    } catch (error) {
      return tolerate(this.#cluster, running, "", error);
    }
    demand(
      isDeepStrictEqual(
        listed,
        wanted.filter((key) => listed.includes(key)),
      ),
      () => `listsKeys: ${listed} for "${prefix}" after "${after}"`,
    );
    for (const [i, key] of wanted.entries())
      model.object(type, key).history.checkListed(listed.includes(key), least[i]!);
    if (listed.length > pageSize) model.reached.add("a listing has several pages");
  }

  async watch(running: Running, type: TypeName, key: string): Promise<void> {
    const {
      model,
      site: { log },
    } = this.#cluster;
    const dice = this.#dice;
    const { history } = model.object(type, key);
    const { process, node } = running;
    const watch: Watch = { running, type, key };
    const stop = new AbortController();
    if (dice.chance(0.3)) process.life.after(dice.below(2000), () => stop.abort());
    let least = history.seenBy(log.now);
    this.#watches.add(watch);
    try {
      for await (const answer of node.objects[type]!.get(key).watch("state", { signal: stop.signal })) {
        least = history.find(`watchOrdered: ${watch.latest ? "a later" : "the first"} answer`, answer, least);
        watch.latest = { state: answer.state, version: answer.version };
        if (dice.chance(0.1)) await log.sleep(dice.below(500));
      }
      demand(
        stop.signal.aborted || process.isStopping || running.machine.isLeaving,
        () => `watchComplete: a watch of ${history.name} ends`,
      );
    } catch (error) {
      // A node that has had to stop is judged by its machine.
      const hasStopped = error instanceof MemberRemoved || error instanceof DataDirectoryError;
      if (error !== stop.signal.reason && !hasStopped) tolerate(this.#cluster, running, key, error);
    }
    this.#watches.delete(watch);
  }

  /** Every node begins to watch every object. */
  watchAll(): void {
    const { site, serving } = this.#cluster;
    for (const running of serving)
      for (const type of typesIn(running.release))
        for (const key of KEYS) this.watch(running, type, key).catch(site.log.fail);
  }

  /** Once nothing changes any more, the open watches and new ones of all objects must end up at the model's state. */
  async checkAtRest(): Promise<void> {
    const { model } = this.#cluster;
    const isBehind = ({ running: { process, release }, type, key, latest }: Watch): boolean => {
      const version = versionIn(release);
      const state = { ...(model.object(type, key).history.state ?? initialIn(release)), shape: version };
      return process.life.isAlive && !isDeepStrictEqual(latest, { state, version });
    };
    this.watchAll();
    const behind = (): string[] =>
      [...this.#watches]
        .filter(isBehind)
        .map(({ type, key, latest }) => `${type} ${key} stays at ${JSON.stringify(latest)}`);
    await this.#cluster.until(
      () => behind().length === 0,
      () => `watchComplete: ${behind()[0]}`,
    );
  }

  /** Once a node has forgotten that its copy has failed a request, its own program must answer queries and watches. */
  async checkOwnPrograms(): Promise<void> {
    const cluster = this.#cluster;
    const dice = this.#dice;
    const address = dice.pick(addressesIn(Release.first));
    let flaw = "no node with a copy answers";
    const isOwn = async (): Promise<boolean> => {
      const holders = cluster.serving.filter(({ machine }) => cluster.hasCopy(machine, address));
      if (holders.length === 0) return false;
      for (const running of holders) {
        const editions = await cluster.unlessEnded(running, this.#editionsAt(running, address));
        flaw = `[${editions}] answer a query and a watch on ${running.edition}`;
        if (!isDeepStrictEqual(editions, [running.edition, running.edition])) return false;
      }
      return true;
    };
    await cluster.until(isOwn, () => `ownProgram: ${flaw}`);
  }

  async #editionsAt(running: Running, { type, key }: Address): Promise<string[]> {
    const handle = running.node.objects[type]!.get(key);
    try {
      const { edition } = await handle.queries.state();
      for await (const answer of handle.watch("state")) return [edition, answer.edition];
    } catch (error) {
      tolerate(this.#cluster, running, key, error);
    }
    return [];
  }
}
