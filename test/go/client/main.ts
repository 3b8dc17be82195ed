// `node dist/test/go/client/main.js [--server PROGRAM] [OPTION...]`: runs only the tests with etcd's Go client, against
// Synod or another server with etcd's flags. The options are those of `go test`.
import { runGoClient } from "./run.js";

const args = process.argv.slice(2);
const server = args[0] === "--server" ? args.splice(0, 2)[1]! : null;
const { passed, failed } = await runGoClient(server, args);
console.log(`pass ${passed}\nfail ${failed}`);
process.exitCode = failed === 0 ? 0 : 1;
