// The type that the careless developer keeps changing. It runs beside the rooms, but outside the model, because only
// the sum of its money and the shapes of its states matter.
import {
  CommandRefused,
  type EffectContext,
  jsonObject,
  type ObjectContext,
  type Refusal,
} from "../../../src/objects/index.js";

export const ACCOUNTS = ["ann", "bob", "cy", "di"];

export interface AccountRelease {
  /** Each renames the field that has the money. */
  readonly migrations: readonly number[];
  /** `typo` and `crash` are in the command `credit`, and `crash` is in the effect `charge` too, like `hang`. */
  readonly bug?: "typo" | "crash" | "hang" | "migration";
}

export interface AccountObserver {
  /** A function has got a state without the field that its release expects. */
  onWrongShape(text: string): void;
  /** The process is to die, as if it had run out of memory. */
  onCrash(): void;
  onEffect(id: string): void;
}

export interface Payment {
  readonly to: string;
  readonly cents: number;
  readonly wantsRefund: boolean;
}

type State = Record<string, number>;

/** Its name shows which migrations the state has had, and in which order. */
const fieldAfter = (migrations: readonly number[]): string => ["cents", ...migrations].join("-");

export function accountOf({ migrations, bug }: AccountRelease, observer: AccountObserver) {
  const field = fieldAfter(migrations);
  const centsIn = (state: State): number => {
    if (!(field in state))
      observer.onWrongShape(`a function expects ${field}, but gets ${JSON.stringify(state)}`);
    return state[field]!;
  };
  const deposit = (state: State, cents: number): void => {
    state[field] = centsIn(state) + cents;
  };
  const rename =
    (number: number) =>
    (state: State): void => {
      if (bug === "migration") throw new Error("a bad migration");
      for (const [name, cents] of Object.entries(state)) {
        delete state[name];
        state[`${name}-${number}`] = cents;
      }
    };
  return jsonObject({
    initial: { [field]: 0 } as State,
    migrations: Object.fromEntries(migrations.map((number) => [number, rename(number)])),
    commands: {
      deposit,
      credit(state: State, cents: number) {
        if (bug === "typo") throw new ReferenceError("cnets is not defined");
        if (bug === "crash") observer.onCrash();
        deposit(state, cents);
      },
      pay(state: State, { to, cents, wantsRefund }: Payment, { send }: ObjectContext) {
        deposit(state, -cents);
        send("account", to, "credit", cents, { onRefused: wantsRefund ? "refund" : undefined });
      },
      refund: (state: State, { message }: Refusal<number>) => deposit(state, message.argument),
      topUp: (_state: State, cents: number, { effect }: ObjectContext) => effect("charge", cents),
      claim: (_state: State, cents: number, { effect }: ObjectContext) => effect("settle", cents),
      remind: (_state: State, ms: number, { schedule, now }: ObjectContext) =>
        schedule("credit", now + ms, 0),
    },
    queries: { cents: (state: State) => ({ cents: centsIn(state), migrations: migrations.length }) },
    effects: {
      charge(cents: number, { key, id, objects }: EffectContext) {
        observer.onEffect(id);
        if (bug === "crash") observer.onCrash();
        if (bug === "crash" || bug === "hang") return new Promise(() => {});
        return objects.account.get(key).commands.credit(cents, { once: id });
      },
      /** Makes up for a refusal, and goes on failing until the typo is gone. */
      async settle(cents: number, { key, id, objects }: EffectContext) {
        observer.onEffect(id);
        const { commands } = objects.account.get(key);
        try {
          await commands.credit(cents, { once: id });
        } catch (error) {
          if (!(error instanceof CommandRefused)) throw error;
          await commands.deposit(cents, { once: id });
          if (bug === "typo") throw error;
        }
      },
    },
  });
}
