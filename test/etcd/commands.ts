// The commands to compare, in order: starting with an empty store, they rely on each other's revisions.

export interface Comparison {
  readonly args: readonly string[];
  /** Standard input; may be empty. */
  readonly input: string;
  /**
   * `leader`: sent to the leader. `all`: sent to every member, with lines in any order. `any`: sent to the members in
   * turn.
   */
  readonly of: "any" | "leader" | "all";
  /** Only our server is compared. */
  readonly isOfServer?: true;
}

const FORMATS = ["simple", "json", "fields"];

/** Words are separated by spaces; `''` is an empty word. */
function command(line: string, input = "", of: Comparison["of"] = "any"): Comparison {
  return { args: line.split(" ").map((word) => (word === "''" ? "" : word)), input, of };
}

function inEach(line: string, input = ""): Comparison[] {
  return FORMATS.map((format) => command(`${line} -w ${format}`, input));
}

/** Prints the first events of a watch. Then the command that it runs for each event ends etcdctl. */
function watched(options: string): Comparison {
  const { args } = command(`watch ${options} -- sh -c`);
  return { args: [...args, "kill $PPID"], input: "", of: "any", isOfServer: true };
}

const TXN_SUCCESS = `mod("a") > "0"
ver("a") = "1"
create("none") = "0"
value("b") != "x y"

put a "second value"
get a
get "" --prefix --limit=2
del b --prev-kv
put "new key" "two words"
get "new key" --keys-only

get a

`;

const TXN_FAILURE = `val("a") = "not this"
c("a") < "1"

put a never

get a
get none
del none
put from-failure "\\x00\\xff\\n" --prev-kv
put from-failure again --prev-kv=false

`;

const TXN_READ = '\nget a\nget "" --from-key --sort-by=modify --order=descend\n\n\n';

const write = (line: string, input = ""): Comparison => command(line, input);

/** The hashes themselves differ between products. */
const HASHES: readonly Comparison[] = [
  ...["", " --rev=8"].flatMap((rev) =>
    [...FORMATS, "table"].map((format) => command(`endpoint hashkv -w ${format}${rev}`, "", "all")),
  ),
  { ...command("endpoint hashkv --rev=6"), isOfServer: true },
  { ...command("endpoint hashkv --rev=1000000"), isOfServer: true },
  { ...command("defrag"), isOfServer: true },
];

/** `LEASE` stands for the ID of the lease that was granted last. */
const LEASES: readonly Comparison[] = [
  ...FORMATS.map((format) => command(`lease grant 600 -w ${format}`)),
  command("lease grant 600"),
  command("put with-lease 1 --lease=LEASE"),
  command("put with-lease 2 --ignore-lease -w json"),
  ...FORMATS.flatMap((format) => [
    command(`lease timetolive LEASE -w ${format}`),
    command(`lease timetolive LEASE --keys -w ${format}`),
    command(`lease keep-alive --once LEASE -w ${format}`),
    command(`lease list -w ${format}`),
  ]),
  command("lease revoke LEASE"),
  command("lease revoke LEASE"),
  command("lease timetolive LEASE"),
  command("lease keep-alive LEASE"),
  command("lease keep-alive --once LEASE"),
  command("get with-lease"),
  command("lease grant -- -5"),
  command("lease grant 9000000001"),
  command("lease grant"),
  command("lease grant many"),
  command("lease revoke zz"),
  command("lease list -w table"),
  command("lock l true"),
  command("lock l false"),
  command("lock l no-such-program"),
  command("lock l --ttl=5 -- sh -c exit"),
  command("lock"),
  command("elect"),
  command("elect e"),
  command("elect e a b"),
  command("elect -l e a"),
];

/** Nobody listens here, and the member is never started. */
const NEW_URL = "--peer-urls=http://127.0.0.1:3999";

/** `MEMBER` stands for the ID of the member that was added last. */
const MEMBERS: readonly Comparison[] = [
  command("member add"),
  command("member add replica-9"),
  command("member add replica-9 http://127.0.0.1:3999"),
  command(`member add replica-9 ${NEW_URL} --learner`),
  command("member list", "", "all"),
  command("member promote MEMBER"),
  command("member promote 1234"),
  command("member promote zz"),
  command("member promote"),
  command("member update MEMBER"),
  command(`member update MEMBER ${NEW_URL}`),
  command("member update MEMBER --peer-urls=http://127.0.0.1:3998"),
  command("member remove"),
  command("member remove MEMBER -w json", "", "all"),
  command("member remove MEMBER"),
  command("move-leader"),
  command("move-leader zz"),
  command("move-leader 1234", "", "leader"),
];

const asRoot = (line: string, input = ""): Comparison => command(`--user=root:r:r ${line}`, input);
const asApp = (line: string, input = ""): Comparison => command(`--user=app --password=a ${line}`, input);

const USERS: readonly Comparison[] = [
  command("auth enable"),
  command("auth status --user=nobody:yet"),
  command("user add root:r:r"),
  command("user add app", "first\nsecond\n"),
  command("user add app", "\n"),
  command("user add app", "old\nold\n"),
  command("user passwd app --interactive=false -w json", "a\n"),
  command("user add a:b --new-user-password=c -w fields"),
  command("user add machine --no-password"),
  command("user add :x"),
  command("role add app"),
  command("role grant-permission app readwrite app/ --prefix"),
  command("role grant-permission app READ b d -w json"),
  command("role grant-permission app write x --from-key"),
  command("role grant-permission app write '' --prefix"),
  command("role grant-permission app read k"),
  command("role grant-permission app all k"),
  command("role grant-permission app read k l --prefix"),
  ...inEach("role get app"),
  command("role revoke-permission app '' --from-key"),
  command("role revoke-permission app b d"),
  command("role revoke-permission app k"),
  command("user grant-role app app"),
  command("auth enable"),
  command("get app/a"),
  command("lease grant 5 --user=app:wrong"),
  command("put app/a 1 --user=app", "a\n"),
  command("txn --user=app", "a\n\nget app/a\n\n\n"),
  command("get app/a --auth-jwt-token=forged"),
  asApp("get app/ --prefix --stream"),
  asApp("get b"),
  asApp("watch app/a --rev=8 -- false"),
  asApp("watch b"),
  asApp("watch b --rev=8"),
  asApp("lock app/lock true"),
  asApp("endpoint health"),
  asApp("user get app -w json"),
  asApp("user list"),
  asApp("alarm list -w json"),
  asRoot("alarm disarm -w fields"),
  asRoot("auth status -w json"),
  asRoot("user get root --detail"),
  asRoot("user list"),
  asRoot("user list -w fields"),
  asRoot("role list -w fields"),
  asRoot("user revoke-role app app"),
  asRoot("user get app"),
  asRoot("user delete a:b"),
  asRoot("role delete app"),
  asRoot("auth disable"),
];

export const COMPARISONS: readonly Comparison[] = [
  ...inEach("get nothing"),
  write("put a 1"),
  write("put a 2 --prev-kv"),
  write("put a 3 --prev-kv -w json"),
  write("put a 4 --prev-kv -w fields"),
  write("put b x -w json"),
  write("put b y -w fields"),
  write("put aa from-stdin"),
  write("put ab", "a value\nof two lines\n"),
  write("put ac <&>\u2028é\u{1f600} -w json"),
  write("put ad ''"),
  write("put zebra -- -5"),
  // After some puts, because an empty store shows no sizes and slots.
  ...["simple", "json", "fields", "table"].flatMap((format): Comparison[] => [
    command(`endpoint status -w ${format}`, "", "leader"),
    command(`endpoint status -w ${format}`, "", "all"),
    command(`endpoint health -w ${format}`, "", "leader"),
    command(`endpoint health -w ${format}`, "", "all"),
    command(`endpoint health --cluster -w ${format}`, "", "all"),
    command(`endpoint status --cluster -w ${format}`, "", "all"),
    command(`member list -w ${format}`, "", "all"),
    // `synod` applies `--hex` only to keys and values.
    { ...command(`member list --hex -w ${format}`, "", "all"), isOfServer: true },
  ]),
  write("put b --ignore-value --prev-kv"),
  write("put b z --ignore-lease"),
  ...inEach("get a"),
  ...inEach("get '' --prefix"),
  ...inEach("get a --prefix"),
  ...inEach("get aa --from-key"),
  ...inEach("get a ac"),
  ...inEach("get ac a"),
  ...inEach("get '' --prefix --limit 2"),
  ...inEach("get '' --prefix --keys-only"),
  ...inEach("get '' --prefix --rev 4"),
  ...inEach("get a --rev=2"),
  ...["key", "version", "create", "modify", "value"].flatMap((target) => [
    command(`get '' --from-key --sort-by=${target}`),
    command(`get '' --from-key --sort-by=${target} --order=DESCEND -w json`),
    command(`get '' --from-key --sort-by=${target} --order=ascend --limit=3 -w fields`),
  ]),
  command("get a --consistency=s"),
  ...["min-create-rev=3 --max-create-rev=5", "min-mod-rev=6", "min-mod-rev=-1 --max-mod-rev=6 --limit=1"].map(
    (filter) => command(`get '' --from-key --${filter} -w json`),
  ),
  command("get a --hex"),
  command("get '' --prefix --print-value-only"),
  command("get '' --prefix --hex --print-value-only"),
  ...inEach("get '' --prefix --stream --limit=3"),
  command("get '' --prefix --stream --count-only -w fields"),
  command("get '' --prefix --stream --order=DESCEND"),
  command("get a --limit=-1"),
  command("get a --rev=1"),
  command("get a --rev=1000000"),
  ...inEach("txn", TXN_READ),
  ...inEach("txn", TXN_FAILURE),
  command("txn -i", 'mod("a") = "0"\n\nget a\n\nget b\n\n'),
  write("put a 1"),
  write("del a -w json"),
  write("put a again"),
  write("put b again"),
  command("txn", TXN_SUCCESS),
  command("txn -w json", TXN_SUCCESS),
  command("txn -w fields", TXN_SUCCESS),
  command("txn", "\nput a 1\nput a 2\n\n\n"),
  command("txn", "\nput a 1\ndel a\n\n\n"),
  command("txn", "\ndel a\ndel a\n\n\n"),
  command("txn", `\n${"get a\n".repeat(128)}\n\n`),
  command("txn", `\n${"get a\n".repeat(129)}\n\n`),
  command("txn", "\nget a --rev=1000000\n\n\n"),
  command("txn", '\nput "" 1\n\n\n'),
  command("txn", 'foo("a") > "0"\n\n\n\n'),
  command("txn", 'mod("a") > "b"\n\n\n\n'),
  command("txn", "mod(a) > 0\n\n\n\n"),
  command("txn", "\nfoo a\n\n\n"),
  write("put ad more"),
  write("put ad most"),
  ...["simple", "json", "fields"].flatMap((format) => [
    write(`del nothing -w ${format}`),
    write(`put ae 1 -w ${format}`),
    write(`del ae --prev-kv -w ${format}`),
  ]),
  write("del aa ac --range --prev-kv"),
  write("del aa --prefix"),
  write("put '' x"),
  write("put missing --ignore-value"),
  write("put missing x --ignore-lease"),
  // A watch ends when its command fails.
  ...FORMATS.flatMap((format) => [
    command(`watch b --rev=5 --prev-kv -w ${format} -- false`),
    command(`watch a --prefix --rev 2 -w ${format} -- false`),
  ]),
  command("watch b c --rev=5 --hex -- no-such-program"),
  command("watch"),
  command("watch a b --prefix"),
  command("watch -i", "watch\nwatch a b --prefix\nlook\n"),
  write("put missing x --lease=12"),
  write("put missing x --lease=zz"),
  write("put"),
  write("put b value --ignore-value"),
  command("get"),
  command("get a --prefix --from-key"),
  command("get a b --prefix"),
  command("get a --order=sideways"),
  command("get a --sort-by=colour"),
  command("get a --consistency=x"),
  command("get a -w table"),
  command("get '' --prefix --print-value-only -w json"),
  write("del"),
  write("del a b c"),
  command("txn surplus"),
  write("compaction 5"),
  write("compaction 5"),
  write("compaction 7 --physical"),
  write("compaction 1000000"),
  write("compaction"),
  command("get a --rev=4"),
  command("watch a --rev=4"),
  command("get '' --prefix --rev=7"),
  ...HASHES,
  write("del '' --prefix --prev-kv"),
  ...LEASES,
  write("del '' --from-key -w json"),
  ...inEach("get '' --prefix"),
  write("put w/1 one"),
  write("put w/1 two"),
  command("txn", "\nput w/2 three\ndel w/1\n\n\n"),
  ...FORMATS.flatMap((format) => [
    watched(`--prefix --rev=8 --prev-kv -w ${format} w/`),
    watched(`--rev=8 -w ${format} w/1`),
    watched(`--rev=8 -w ${format} w/1 w/2`),
  ]),
  { ...command("watch --rev=2 w/1"), isOfServer: true },
  { ...command("watch w/2 w/1"), isOfServer: true },
  ...MEMBERS,
  ...USERS,
];
