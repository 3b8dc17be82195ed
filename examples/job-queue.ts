// Workers on several machines share a queue of jobs. If a worker dies, its job goes to another one after a minute.
// Start three: node job-queue.ts 1, 2 and 3. Add jobs with a text: node job-queue.ts 1 "water the plants"
import { createReplica, jsonMachine } from "synod";

type Job = { id: number; text: string; until: number };

const jobs = () =>
  jsonMachine({
    initial: { next: 1, open: [] as Job[] },
    commands: {
      add: (state, text: string) => void state.open.push({ id: state.next++, text, until: 0 }),
      claim: (state, ms: number, { now }) => {
        const job = state.open.find(({ until }) => until < now);
        if (job) job.until = now + ms;
        return job ?? null;
      },
      done: (state, id: number) => {
        state.open = state.open.filter((job) => job.id !== id);
      },
    },
    queries: {
      waiting: (state, _: undefined, { now }) => state.open.filter(({ until }) => until < now).length,
    },
  });

const [id, ...texts] = process.argv.slice(2);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const queue = createReplica({ id: Number(id), members, dataDir: `data/jobs-${id}`, machine: jobs });
process.once("SIGINT", () => queue.close());
await queue.ready({ signal: AbortSignal.timeout(60_000) });
for (const text of texts) await queue.commands.add(text);
// Every second as well, because a claim that expires changes no state.
for await (const waiting of queue.watch("waiting", { everyMs: 1000 })) {
  if (waiting === 0) continue;
  const job = await queue.commands.claim(60_000);
  if (job === null) continue; // Another worker was faster.
  console.log(`worker ${id}: ${job.text}`);
  await queue.commands.done(job.id);
}
