// A client that watches a key from now on and writes it at once, without waiting for the watch to be created.
import { bytesOfLatin1 } from "../../../src/base/latin1.js";
import { demand } from "../checks/answers.js";
import { type Client, ifRefused, KV, WATCH } from "./client.js";
import { type Ground, newValue, someKey } from "./ground.js";

export async function watchAndPut({ site: { dice, log } }: Ground, client: Client): Promise<void> {
  const key = someKey(dice);
  const watch = client.open(WATCH.watch, { createRequest: { key } });
  const { at } = watch;
  const put = client.call(KV.put, { key, value: bytesOfLatin1(newValue(dice)) }, { at }).catch(ifRefused);
  const created = (await watch.next())!;
  if (!created.canceled && at.member?.replica.leader === 0)
    log.reach("a watch is created without a majority");
  const revision = (await put)?.header?.revision;
  if (revision === undefined || created.canceled) return watch.raw.cancel();
  const missed = (): string => `watchSeesLaterWrites: a watch at ${at.name} misses revision ${revision}`;
  demand(created.header!.revision < revision, missed);
  for (let response = await watch.next(); response?.canceled === false; response = await watch.next()) {
    const event = response.events.find(({ kv }) => kv!.modRevision >= revision);
    if (event === undefined) continue;
    demand(event.kv!.modRevision === revision, missed);
    log.reach("a watch gets the put that was sent right after it");
    break;
  }
  watch.raw.cancel();
}
