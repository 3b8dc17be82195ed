// Commands and queries as methods: `replica.commands.add("x")` calls `replica.propose({ add: "x" })`. Rule: the names
// are known only when the machine is open, so there is a method for every name, and the machine rejects unknown ones.
import { copyOf } from "../machine/copy.js";
import { isReservedName } from "../machine/named-calls.js";
import type { Replica } from "../replica/replica.js";

type Method<Options> = (argument?: unknown, options?: Options) => Promise<unknown>;

/** `option`: of `jsonMachine`. Each method passes the command or query to `call`, which is `replica[instead]`. */
export function methodsFor<C, R, Q, A, Call, Options>(
  replica: Replica<C, R, Q, A>,
  [option, instead]: readonly ["commands", "propose"] | readonly ["queries", "read"],
  call: (named: Call, options?: Options) => Promise<unknown>,
): Readonly<Record<string, Method<Options>>> {
  const callLater = async (named: Call, options?: Options): Promise<unknown> => {
    // If it cannot start, `call` says why.
    await replica.started().catch(() => {});
    if (!replica.isNameless) return call(named, options);
    // It would take the call for a command of its own.
    throw new TypeError(
      `replica.${option} needs a jsonMachine with the option ${option}: use replica.${instead} with this machine`,
    );
  };
  const methods = new Map<string, Method<Options>>();
  return new Proxy(
    {},
    {
      get(_, name) {
        if (typeof name !== "string" || isReservedName(name)) return undefined;
        let method = methods.get(name);
        if (method === undefined) {
          method = (argument, options) => {
            const named = { [name]: argument } as Call;
            return replica.control === undefined ? callLater(copyOf(named), options) : call(named, options);
          };
          methods.set(name, method);
        }
        return method;
      },
    },
  );
}
