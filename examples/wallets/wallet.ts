// Wallets with transfers, and holds that expire. docs/objects/messages.md explains them.
import { type DeclaredContext, declaredObject, type Refusal } from "synod/objects";

export interface Wallet {
  /** Including those that are held. */
  cents: number;
  /** The sum of its deposits. A wallet is opened by the first. */
  deposited: number;
  holds: Map<string, { cents: number; until: number }>;
}

export interface Bank {
  wallet: {
    state: Wallet;
    commands: {
      deposit(cents: number): void;
      pay(payment: { to: string; cents: number }): void;
      credit(cents: number): void;
      refund(refusal: Refusal<number>): void;
      hold(hold: { id: string; cents: number; ms: number }): void;
      capture(capture: { id: string; to: string }): void;
      expire(): void;
    };
    queries: { balance(): { cents: number; available: number } };
  };
}

type Context = DeclaredContext<Bank, "wallet">;

export const wallet = declaredObject<Bank, "wallet">({
  initial: { cents: 0, deposited: 0, holds: new Map() },
  commands: {
    deposit(state, cents) {
      state.cents += cents;
      state.deposited += cents;
    },
    pay: (state, { to, cents }, context) => transfer(state, to, cents, context),
    credit(state, cents) {
      if (state.deposited === 0) refuse("NO_WALLET", "there is no such wallet");
      state.cents += cents;
    },
    refund(state, { message }) {
      state.cents += message.argument;
    },
    hold(state, { id, cents, ms }, context) {
      if (state.holds.has(id)) refuse("HOLD_EXISTS", "there is already a hold with this id");
      checkFunds(state, cents);
      state.holds.set(id, { cents, until: context.now + ms });
      scheduleExpiry(state, context);
    },
    capture(state, { id, to }, context) {
      const hold = state.holds.get(id);
      // An alarm may be late.
      if (hold === undefined || hold.until <= context.now) refuse("NO_HOLD", "there is no such hold");
      state.holds.delete(id);
      transfer(state, to, hold.cents, context);
      scheduleExpiry(state, context);
    },
    expire(state, _, context) {
      for (const [id, { until }] of state.holds) if (until <= context.now) state.holds.delete(id);
      scheduleExpiry(state, context);
    },
  },
  queries: { balance: (state) => ({ cents: state.cents, available: available(state) }) },
});

function transfer(state: Wallet, to: string, cents: number, { send }: Context) {
  checkFunds(state, cents);
  state.cents -= cents;
  send("wallet", to, "credit", cents, { onRefused: "refund" });
}

/** A command has one alarm, so that is for the hold which expires first. */
function scheduleExpiry({ holds }: Wallet, { schedule, cancel }: Context) {
  if (holds.size === 0) cancel("expire");
  else schedule("expire", Math.min(...Array.from(holds.values(), ({ until }) => until)));
}

export function available({ cents, holds }: Wallet): number {
  return [...holds.values()].reduce((rest, hold) => rest - hold.cents, cents);
}

function checkFunds(state: Wallet, cents: number) {
  if (available(state) < cents) refuse("NO_FUNDS", "the wallet has too little money");
}

/** With shards an error loses its class, but keeps its `code`. */
function refuse(code: string, message: string): never {
  throw Object.assign(new Error(message), { code });
}
